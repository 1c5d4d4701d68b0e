// The list of sinks, and the page of each.
import { get, path, post } from '../lib/api.js'
import { createChart } from '../lib/chart.js'
import { confirmAction } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import {
  UNKNOWN, formatBytes, formatCompact, formatCount, formatDateTime, formatDuration, formatRate, pluralize
} from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { badge, card, facts, meter, muted, name, notice, pageHeader, sinkLink, streamLink } from '../lib/widgets.js'
import { listDeadLetterActions } from './stream-forms.js'
import { createMessagesCard } from './stream-messages.js'
import { LAG_COLUMNS, POLL_MS, countColumn, hideIfPartial, renderWait, showItem } from './streams.js'

const CHARTED_S = 900
const TONES = { running: 'good', retrying: 'bad', stopped: 'bad', blocked: 'bad', paused: 'warn', unknown: 'warn' }

const renderState = ({ state }) => badge(TONES[state] ?? 'plain', state)
const ERROR_COLUMN = { title: 'Last error', wide: true, cell: (row) => row.last_error ? name(row.last_error) : muted('–') }

// The estimate assumes that nothing is written.
const renderFullIn = (sink) =>
  sink.full_in_s === undefined || sink.state === 'running' ? muted('–') : formatDuration(sink.full_in_s)

// Charts what add(sinks) has been given since the page was opened.
function createSinkCharts (signal) {
  const charts = [
    { title: 'Messages written', field: 'rate', format: formatRate },
    { title: 'Lag in messages', field: 'lag', format: formatCount, whole: true }
  ].map((chart) => ({ ...chart, ...createChart({ ...chart, formatTick: formatCompact, signal }) }))
  const element = h('div', { class: 'columns', hidden: true }, charts.map((chart) => card(chart.title, chart.element)))
  let samples = []

  function add (sinks) {
    const time = Date.now() / 1000
    const last = samples.at(-1)
    const values = new Map(sinks.filter((sink) => !sink.partial).map((sink) => {
      const rate = (sink.written - last?.values.get(sink.name)?.written) / (time - last?.time)
      return [sink.name, { written: sink.written, lag: Number(sink.lag_messages), rate: rate >= 0 ? rate : null }]
    }))
    samples = [...samples.filter((sample) => sample.time > time - CHARTED_S), { time, values }]
    element.hidden = sinks.length === 0
    const times = samples.map((sample) => sample.time)
    for (const { draw, field } of charts) {
      const series = sinks.map((sink) =>
        ({ label: sink.name, values: samples.map((sample) => sample.values.get(sink.name)?.[field] ?? null) }))
      if (series.length > 0) draw({ times, series, range: [Math.min(times[0], time - 60), time] })
    }
  }
  return { element, add }
}

function renderList (sinks) {
  return card(undefined, table([
    { title: 'Sink', cell: (sink) => [sinkLink(sink.name), h('small', {}, sink.target)] },
    { title: 'State', cell: renderState },
    ...hideIfPartial([...LAG_COLUMNS, { title: 'Full in', numeric: true, cell: renderFullIn },
      countColumn('Dead letters', 'dead_letters')]),
    ERROR_COLUMN
  ], sinks, { empty: ['No sinks. To write messages to a database, add ', h('code', {}, 'sinks'), ' to the configuration.'] }))
}

export function showSinks ({ signal }) {
  const charts = createSinkCharts(signal)
  async function load (attempt) {
    const { sinks } = await get('/sinks', {}, attempt)
    charts.add(sinks)
    return sinks
  }
  return [pageHeader('Sinks'), livePanel({ signal, intervalMs: POLL_MS, load, render: renderList }).element, charts.element]
}

function renderSink (sink) {
  const backlog = `about ${formatBytes(sink.lag_bytes)} of ${formatBytes(sink.limit_bytes)}`
  return [
    sink.state === 'blocked' &&
      notice('bad', h('strong', {}, 'Blocked. '), 'A node that leads a partition lacks this sink in its configuration.'),
    sink.last_error && notice(['retrying', 'stopped'].includes(sink.state) ? 'bad' : 'plain',
      h('strong', {}, `Last error, ${formatDateTime(sink.last_error_time)}: `), name(sink.last_error, Infinity)),
    h('div', { class: 'columns' },
      card('Progress', facts([
        ['State', renderState(sink)],
        ['Lag', pluralize(sink.lag_messages, 'message')],
        ['Oldest', renderWait(sink)],
        ['Written', formatCount(sink.written)],
        ['Skipped', formatCount(sink.skipped)],
        ['Dead letters', formatCount(sink.dead_letters)],
        ['Lost', formatCount(sink.lost)]
      ])),
      card('Stream and target', facts([
        ['Target', sink.target || UNKNOWN],
        ['Stream', streamLink(sink.stream)],
        ['Topic filter', sink.filter ? name(sink.filter, 200) : 'the whole stream'],
        ['Backlog', meter('Backlog', Number(sink.lag_bytes), Number(sink.limit_bytes), backlog)],
        ['Full in', renderFullIn(sink)],
        ['When full', sink.refuses_when_full ? 'refuses publishes' : 'loses the oldest messages']
      ]))),
    card('Partitions', table([
      { title: 'Partition', cell: (partition) => partition.partition },
      { title: 'Node', cell: (partition) => partition.node || UNKNOWN },
      { title: 'State', cell: renderState }, ...LAG_COLUMNS, ERROR_COLUMN
    ], sink.partitions))
  ]
}

export function showSink (view) {
  const makeUrl = (action) => path`/sinks/${view.name}/${action}`
  const makeAction = (action, text) => [action, () =>
    confirmAction({ title: `${action} this sink?`, text, action, run: () => post(makeUrl(action.toLowerCase())) })]
  const charts = createSinkCharts(view.signal)
  const [header, panel, deadLetters] = showItem(view, {
    title: 'Sink',
    url: path`/sinks/${view.name}`,
    back: h('a', { href: linkTo('sinks') }, 'All sinks'),
    messages: createMessagesCard('Dead letters', `${view.name}.dead`, view),
    render: renderSink,
    onLoad: (sink) => charts.add(sink ? [sink] : []),
    listActions: (sink) => [
      ...listDeadLetterActions(makeUrl, sink,
        { reasonHint: 'A part of the error.', retryText: 'They are sent to the target again, out of order.' }),
      sink.paused
        ? makeAction('Resume', 'It continues from its position.')
        : makeAction('Pause', 'Messages wait in its stream, until that is full.')]
  })
  return [header, panel, charts.element, deadLetters]
}
