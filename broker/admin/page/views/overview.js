// The cluster's problems, its totals, charts of the last hour, and its nodes.
import { get } from '../lib/api.js'
import { createChart } from '../lib/chart.js'
import { h, update } from '../lib/dom.js'
import { UNKNOWN, formatCompact, formatCount, formatLatency, formatRate, formatReason } from '../lib/format.js'
import { clusterPanel, staleNotice } from '../lib/panel.js'
import { poll } from '../lib/poll.js'
import { linkTo, saveQuery } from '../lib/route.js'
import { card, figure, missingNotice, notice, pageHeader, segmented } from '../lib/widgets.js'
import { nodeTable } from './nodes.js'
import { problemsPanel } from './problems.js'

const HOUR_S = 3600
const RANGES = [['300', '5 min'], ['900', '15 min'], ['3600', '1 hour']]
// The latest point of the history is no longer current after this time.
const CURRENT_S = 35

const toSeconds = (time) => Date.parse(time) / 1000
const ofField = (label, field) => ({ label, read: (point) => point[field] })

function sumDrops (point, reason) {
  if (point.received_per_s === undefined) return undefined
  return point.drops.reduce((sum, drop) => sum + (reason === undefined || drop.reason === reason ? drop.per_s : 0), 0)
}

function listDropSeries (points) {
  const reasons = [...new Set(points.flatMap((point) => point.drops.map((drop) => drop.reason)))].sort()
  if (reasons.length === 0) return [{ label: 'Any reason', read: (point) => sumDrops(point) }]
  return reasons.map((reason) => ({ label: formatReason(reason), read: (point) => sumDrops(point, reason) }))
}

const COUNTS = { format: formatCount, formatTick: formatCompact, whole: true }
const RATES = { format: formatRate, formatTick: formatCompact }
const CHARTS = [
  { title: 'Messages per second', ...RATES, series: () => [ofField('In', 'received_per_s'), ofField('Out', 'sent_per_s')] },
  {
    title: 'Connections',
    ...COUNTS,
    series: () => [ofField('Connected', 'connections'), ofField('Durable sessions', 'durable_sessions')]
  },
  {
    title: 'Acknowledgement latency',
    format: (seconds) => seconds === null || seconds === undefined ? 'no data' : formatLatency(seconds),
    series: () => [ofField('p50', 'ack_p50_s'), ofField('p95', 'ack_p95_s'), ofField('p99', 'ack_p99_s')]
  },
  { title: 'Queue depth', ...COUNTS, series: () => [ofField('Queued messages', 'queued')] },
  { title: 'Drops per second', ...RATES, series: listDropSeries },
  { title: 'Retained messages', ...COUNTS, series: () => [ofField('Retained', 'retained')] }
]

function tile (label, text, href) {
  return h('div', { class: 'tile' }, h('dt', {}, href ? h('a', { href }, label) : label), h('dd', {}, figure(text)))
}

function renderTotals (overview, points) {
  const { totals } = overview
  const last = points.at(-1)
  const current = last && toSeconds(overview.time) - toSeconds(last.time) < CURRENT_S ? last : {}
  const lowerBound = (value) => value > 0 ? `≥ ${formatRate(value)}` : UNKNOWN
  const rate = current.partial ? lowerBound : formatRate
  return [
    missingNotice(overview.missing),
    overview.shards_without_leader > 0 &&
      notice('warn', `${overview.shards_without_leader} of ${overview.shards} shards have no leader that responds.`),
    h('dl', { class: 'tiles' },
      tile('Connections', formatCount(totals?.connections), linkTo('clients', { state: 'connected' })),
      tile('Durable sessions', formatCount(totals?.durable_sessions), linkTo('clients', { kind: 'durable' })),
      tile('Subscriptions', formatCount(totals?.subscriptions)),
      tile('Retained', formatCount(totals?.retained), linkTo('topics')),
      tile('Messages in', rate(current.received_per_s)),
      tile('Messages out', rate(current.sent_per_s)),
      tile('Queued', formatCount(totals?.queued), linkTo('clients', { sort: 'queued' })),
      tile('Dropped', rate(sumDrops(current)), linkTo('clients', { sort: 'dropped' })))
  ]
}

const hasValues = (point) => [point.connections, point.queued, point.received_per_s].some((value) => value !== undefined)

// A young cluster fills the width with what there is.
function drawCharts (charts, { points, step_s: step }, rangeS) {
  const end = points.length > 0 ? toSeconds(points.at(-1).time) : Date.now() / 1000
  const first = points.find(hasValues)
  const start = Math.max(end - rangeS, Math.min(end - 120, first ? toSeconds(first.time) : end))
  const shown = points.filter((point) => toSeconds(point.time) >= start)
  const times = shown.map((point) => toSeconds(point.time))
  const shaded =
    times.filter((time, index) => shown[index].partial && time > toSeconds(first?.time)).map((time) => [time - step, time])
  CHARTS.forEach((chart, index) => {
    const series = chart.series(shown).map(({ label, read }) => ({ label, values: shown.map((point) => read(point) ?? null) }))
    charts[index].draw({ times, series, shaded, range: [start, end] })
  })
  return shaded.length > 0
}

// Fetches only what is new since `known`.
async function loadHistory (known, signal) {
  const durationS = known.data ? Math.min(HOUR_S, Math.ceil(Math.abs(Date.now() - known.updatedAt) / 1000) + 60) : HOUR_S
  const history = await get('/overview/history', { duration_s: durationS }, signal)
  const from = history.points.length > 0 ? toSeconds(history.points[0].time) : Infinity
  const older = (known.data?.points ?? []).filter((point) => toSeconds(point.time) < from)
  return { ...history, points: [...older, ...history.points].slice(-HOUR_S / history.step_s - 1) }
}

export function showOverview (context) {
  const { query, signal } = context
  let range = RANGES.some(([value]) => value === query.range) ? query.range : '3600'
  let history = {}
  const rangeChoice = h('div')
  const historyNotice = h('div')
  const legend =
    h('small', { hidden: true }, 'Shaded: a node or shard did not report. Rates are a lower bound there.')
  const charts = CHARTS.map((chart) => createChart({ ...chart, signal }))
  const grid = h('div', { class: 'charts' }, charts.map((chart, index) => card(CHARTS[index].title, chart.element)))
  const totals = clusterPanel(context, (overview) => renderTotals(overview, history.data?.points ?? []))

  let clusterError
  const markStale = () => grid.classList.toggle('stale', Boolean(history.error ?? clusterError))
  context.cluster.subscribe(signal, ({ error }) => {
    clusterError = error
    markStale()
  })

  function render () {
    update(rangeChoice, segmented('Time range', RANGES, range, (value) => {
      range = value
      saveQuery({ range })
      render()
    }))
    update(historyNotice, staleNotice(history))
    markStale()
    if (history.data) legend.hidden = !drawCharts(charts, history.data, Number(range))
  }

  poll({
    signal,
    intervalMs: 5000,
    load: (attempt) => loadHistory(history, attempt),
    onChange (state) {
      const isFirst = !history.data
      history = state
      render()
      if (isFirst) context.cluster.refresh()
    }
  })
  render()
  return [pageHeader('Overview', rangeChoice), problemsPanel(context), totals, historyNotice, grid, legend,
    card('Nodes', clusterPanel(context, nodeTable))]
}
