// Follows the messages of a client or a topic filter through the cluster.
import { canWrite, get, path, post, remove } from '../lib/api.js'
import { h, update } from '../lib/dom.js'
import { fieldRow, selectField, submitForm, textField } from '../lib/form.js'
import { formatBytes, formatPreciseTime, formatReason, pluralize } from '../lib/format.js'
import { showState } from '../lib/panel.js'
import { poll } from '../lib/poll.js'
import { saveQuery } from '../lib/route.js'
import { table } from '../lib/table.js'
import { actionButton, badge, card, clientLink, emptyState, missingNotice, muted, name, notice, pageHeader }
  from '../lib/widgets.js'

const EVENTS_SHOWN = 300
const EVENTS_MAX = 10000
const TONES = { RECEIVED: 'accent', QUEUED: 'warn', ACKNOWLEDGED: 'good', DROPPED: 'bad' }

function describeEvent (event) {
  return [
    formatReason(event.reason),
    event.step === 'MATCHED' && pluralize(event.filters, 'filter'),
    `QoS ${event.qos}`,
    formatBytes(event.payload_bytes),
    event.retain && 'retain',
    event.duplicate && 'duplicate',
    event.packet_id && `packet ${event.packet_id}`
  ].filter(Boolean).join(', ')
}

const COLUMNS = [
  { title: 'Time', cell: (event) => formatPreciseTime(event.time) },
  { title: 'Step', cell: (event) => badge(TONES[event.step] ?? 'plain', event.step.toLowerCase()) },
  { title: 'Client', cell: (event) => event.client_id ? clientLink(event.client_id) : muted('–') },
  { title: 'Topic', cell: (event) => name(event.topic) },
  { title: 'Node', cell: (event) => event.node },
  { title: 'Details', cell: describeEvent }
]

function renderTrace ({ events, count, missing, ended }) {
  return [
    missingNotice(missing),
    h('p', { class: 'muted' }, `${ended ? 'Ended' : 'Running'}: ${pluralize(count, 'event')}`,
      count > events.length ? `, of which the latest ${events.length} are shown` : ', newest first'),
    table(COLUMNS, events, { empty: ended ? 'No message matched.' : 'Waiting for messages…' })
  ]
}

export function showTrace ({ query, signal }) {
  const output =
    h('div', { class: 'panel' }, emptyState('A trace shows each step of a message, from its publisher to its subscribers.'))
  const controls = h('div', { class: 'actions' })
  let stopTrace // set while a trace runs

  function renderControls () {
    update(controls,
      actionButton(stopTrace ? 'Stop' : 'Start trace', undefined, { type: 'submit', class: !stopTrace && 'primary' }))
  }

  function follow (trace) {
    const reading = new AbortController()
    let seen = { events: [], count: 0, missing: trace.missing, cursor: '' }
    stopTrace = () => {
      stopTrace = undefined
      reading.abort()
      renderControls()
      showState(output, { data: { ...seen, ended: true } }, renderTrace)
      // If this fails, the trace still ends after its duration.
      remove(path`/traces/${trace.trace_id}`).catch(() => {})
    }
    async function load (attempt) {
      const page = await get(path`/traces/${trace.trace_id}`, { cursor: seen.cursor }, attempt)
      seen = {
        events: [...page.events.reverse(), ...seen.events].slice(0, EVENTS_SHOWN),
        count: seen.count + page.events.length,
        missing: [...trace.missing, ...page.missing],
        cursor: page.next,
        ended: page.ended
      }
      return seen
    }
    const onChange = (state) => seen.ended || state.error?.status === 404 ? stopTrace() : showState(output, state, renderTrace)
    poll({ signal: reading.signal, intervalMs: 700, load, onChange })
  }

  async function toggleTrace ({ client_id: clientId, filter, duration }) {
    if (stopTrace) return stopTrace()
    if (!clientId && !filter) throw new Error('Enter a client identifier, a topic filter, or both.')
    saveQuery({ client_id: clientId, filter })
    follow(await post('/traces', { client_id: clientId, filter, duration_s: Number(duration), events_max: EVENTS_MAX }))
    renderControls()
    if (signal.aborted) stopTrace()
  }

  const form = submitForm(fieldRow(
    textField('Client identifier', 'client_id', { type: 'search', value: query.client_id, placeholder: 'any' }),
    textField('Topic filter', 'filter', { value: query.filter, placeholder: 'plant/7/#' }),
    selectField('Stop after', 'duration', [['60', '1 minute'], ['600', '10 minutes'], ['3600', '1 hour']], '600'),
    controls), [], toggleTrace)
  renderControls()
  signal.addEventListener('abort', () => stopTrace?.())
  window.addEventListener('pagehide', () => stopTrace?.(), { signal })
  return [pageHeader('Trace'), !canWrite() && notice('plain', 'Starting a trace requires a token with the write role.'),
    card('', form, output)]
}
