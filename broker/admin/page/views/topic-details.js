// The selected topic: its latest and retained payloads, a plot of its numbers, and its recent messages.
import { getRows, path, remove } from '../lib/api.js'
import { createChart } from '../lib/chart.js'
import { confirmAction } from '../lib/dialog.js'
import { h, update } from '../lib/dom.js'
import { formatBytes, formatDuration, formatPreciseTime, pluralize } from '../lib/format.js'
import { staleNotice } from '../lib/panel.js'
import { decodeBase64, findNumbers, previewPayload, renderPayload, toHex } from '../lib/payload.js'
import { poll } from '../lib/poll.js'
import { linkTo } from '../lib/route.js'
import { escapeName, shorten } from '../lib/text.js'
import { loadRetained, truncateForPreview } from '../lib/topic-feed.js'
import { actionButton, button, clientLink, emptyState, facts, fullName, muted, name, notice, segmented } from '../lib/widgets.js'
import { createTopicHistory } from './topic-history.js'

const MESSAGES_KEPT = 20
const POINTS_MAX = 2000
const RETAINED_BYTES_MAX = 2 ** 20
const RETAINED_POLL_MS = 4000
const FORMATS = [['auto', 'Auto'], ['text', 'Text'], ['json', 'JSON'], ['hex', 'Hex']]

const formatNumber = (value) => value === null || value === undefined ? 'no data' : String(Number(value.toPrecision(12)))

function renderProperties (message) {
  return facts([
    ['Content type', message.content_type && name(message.content_type)],
    ['Response topic', message.response_topic && name(message.response_topic)],
    ['Correlation data', shorten(toHex(decodeBase64(message.correlation_data)), 200)],
    ['Publisher', message.publisher && clientLink(message.publisher)],
    message.expires_in_s !== undefined && ['Expires in', formatDuration(message.expires_in_s)],
    ...message.user_properties.slice(0, 50).map((property) => [name(property.name, 40), name(property.value, 200)])
  ])
}

function renderMessage (title, message, format) {
  const summary = [message.time && formatPreciseTime(message.time), `QoS ${message.qos}`, formatBytes(message.payload_bytes),
    message.time && message.retain && 'retained', message.node && `via ${message.node}`]
  return h('div', { class: 'message' },
    h('h3', {}, title, muted(summary.filter(Boolean).join(' · '))), renderPayload(message, format), renderProperties(message))
}

// Breaks the line where the feed was interrupted.
function listPoints (points, field) {
  const times = []
  const values = []
  let run = points[0].run
  for (const point of points.filter(({ numbers }) => numbers.has(field))) {
    if (point.run !== run && times.length > 0) {
      times.push(times.at(-1))
      values.push(null)
    }
    run = point.run
    // The clocks of the nodes may differ, and the chart needs ascending times.
    times.push(Math.max(point.time, times.at(-1) ?? 0))
    values.push(point.numbers.get(field))
  }
  return { times, values }
}

export function createTopicDetails ({ tree, filter, signal }) {
  const chart = createChart({ signal, title: 'Plot of the payload', format: formatNumber, fromZero: false })
  const [head, fieldChoice, body] = [h('div', { class: 'stack' }), h('div'), h('div', { class: 'stack' })]
  const plot = h('div', { hidden: true }, fieldChoice, chart.element)
  const element = h('section', { class: 'card details', 'aria-label': 'Selected topic' }, head, plot, body)
  let format = 'auto'
  let frozen = false
  let current // { topic, messages, points, history, field, pinned, retained, refreshRetained, shown, watching }

  function record (message) {
    current.messages = [message, ...current.messages.slice(0, MESSAGES_KEPT - 1)]
    const numbers = findNumbers(message)
    if (numbers.size > 0) current.points.push({ time: Date.parse(message.time) / 1000, run: message.run, numbers })
    if (current.points.length > POINTS_MAX) current.points.shift()
  }

  function change (apply) {
    apply()
    render()
  }

  function renderPlot () {
    const points = current?.history.prependTo(current.points, current.points.length < POINTS_MAX) ?? []
    plot.hidden = points.length === 0
    if (plot.hidden) return
    const fields = [...new Set([...current.field ? [current.field] : [], ...points.at(-1).numbers.keys()])]
    if (!points.some(({ numbers }) => numbers.has(current.field))) {
      current.field = fields.find((field) => field !== current.field)
    }
    const label = (field) => escapeName(shorten(field, 24))
    const choose = (field) => change(() => { current.field = field })
    update(fieldChoice, fields.length > 1 &&
      segmented('Field to plot', fields.sort().map((field) => [field, label(field)]), current.field, choose))
    const { times, values } = listPoints(points, current.field)
    const range = [Math.min(times[0], times.at(-1) - 10), times.at(-1)]
    chart.draw({ times, series: [{ label: label(current.field), values }], range })
  }

  async function deleteRetained () {
    const { topic, refreshRetained } = current
    const done = await confirmAction({
      title: 'Delete the retained message?',
      text: ['New subscribers of ', name(topic),
        ' no longer get it. Current subscribers are not notified. This cannot be undone.'],
      action: 'Delete',
      run: () => remove(path`/retained/${topic}`),
      done: 'The retained message was deleted.'
    })
    if (done) refreshRetained()
  }

  function renderHead (node, retained) {
    const { topic } = current
    const narrower = node?.children.size ? `${topic}/#` : topic
    const isLevel = node && !node.isTopic
    return [
      fullName(topic),
      h('div', { class: 'actions' },
        narrower !== filter &&
          h('a', { class: 'button small', href: linkTo('topics', { filter: narrower, topic }) }, 'Watch only this'),
        h('a', { class: 'button small', href: linkTo('subscriptions', isLevel ? { filter: narrower } : { topic }) },
          'Subscribers'),
        !isLevel && h('a', { class: 'button small', href: linkTo('explain', { topic }) }, 'Explain'),
        h('a', { class: 'button small', href: linkTo('trace', { filter: narrower }) }, 'Trace'),
        retained && actionButton('Delete retained', deleteRetained, { class: 'small danger' })),
      h('div', {}, segmented('Payload format', FORMATS, format, (value) => change(() => { format = value })))
    ]
  }

  function renderRecent () {
    const pin = (message) => change(() => { current.pinned = message === current.pinned ? undefined : message })
    if (current.messages.length < 2) return undefined
    return h('div', { class: 'recent' }, h('h3', {}, 'Recent messages'), current.messages.map((message) =>
      button([muted(formatPreciseTime(message.time)), h('bdi', { class: 'preview', dir: 'ltr' }, previewPayload(message))],
        () => pin(message), { 'aria-pressed': String(message === current.pinned) })))
  }

  function render () {
    renderPlot()
    if (!current) return update(head, emptyState('Select a topic to see its messages.'))
    const node = tree.nodes.get(current.topic)
    const live = current.pinned ?? current.messages[0]
    const { message: retained, oversized } = current.retained.data ?? {}
    // The polled value lags behind a busy topic.
    const retainedIsLive = live?.retain &&
      (live.payload === retained?.payload || performance.now() - live.receivedAt < 2 * RETAINED_POLL_MS)
    const nothing =
      node?.children.size ? `${pluralize(node.topics, 'topic')} below this level.` : 'No message since this page was opened.'
    update(head, renderHead(node, retained ?? oversized), current.history.render())
    update(body,
      live && renderMessage(current.pinned ? 'Selected message' : 'Latest message', live, format),
      current.pinned &&
        h('div', {}, button('Show the latest', () => change(() => { current.pinned = undefined }), { class: 'small' })),
      staleNotice(current.retained),
      retained && !retainedIsLive && renderMessage('Retained message', retained, format),
      oversized && notice('plain', `The retained message has ${formatBytes(oversized.payload_bytes)}; read it with ternctl.`),
      !live && !retained && !oversized && !current.retained.error && emptyState(current.retained.data ? nothing : 'Loading…'),
      renderRecent())
  }

  // The feed does not tell of retained messages that expire or are deleted through the API.
  function watchRetained (selection, until) {
    async function load (attempt) {
      const { topic } = selection
      const askedAt = performance.now()
      const [listed] = topic ? (await getRows('/retained', { filter: topic }, 'topics', 1, attempt)).rows : []
      if (listed?.payload_bytes > RETAINED_BYTES_MAX) return { oversized: listed }
      const message = listed && await loadRetained(topic, attempt)
      const node = tree.nodes.get(topic)
      if (node?.retainedChangedAt < askedAt) tree.setRetained(node, message && truncateForPreview(message))
      return { message }
    }
    function onChange (state) {
      selection.retained = state
      if (!frozen || !selection.shown) render()
      selection.shown = true
    }
    selection.refreshRetained = poll({ signal: until, intervalMs: RETAINED_POLL_MS, load, onChange })
  }

  return {
    element,
    select (topic) {
      current?.watching.abort()
      if (topic === undefined) return render()
      current = { topic, messages: [], points: [], retained: {}, watching: new AbortController() }
      const logged = tree.log.filter((message) => message.topic === topic).slice(-POINTS_MAX)
      const latest = tree.nodes.get(topic)?.latest
      for (const message of logged.length === 0 && latest ? [latest] : logged) record(message)
      const until = AbortSignal.any([signal, current.watching.signal])
      current.history = createTopicHistory({ topic, signal: until, onChange: render })
      watchRetained(current, until)
      render()
    },
    addMessages (messages) {
      for (const message of messages) {
        if (message.topic === current?.topic) record(message)
      }
      if (!frozen) render()
    },
    freeze (value) {
      frozen = value
      render()
    }
  }
}
