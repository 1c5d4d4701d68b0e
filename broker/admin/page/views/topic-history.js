// A topic's earlier values, from a stream that covers it.
import { canWrite, get, getRows, path } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { pluralize } from '../lib/format.js'
import { findNumbers } from '../lib/payload.js'
import { muted, reasonText, segmented, streamLink } from '../lib/widgets.js'

const MESSAGES_MAX = 10000
const PAYLOAD_BYTES_MAX = 4096
const PERIODS = [['-5m', '5 min'], ['-1h', '1 h'], ['-24h', '24 h'], ['-7d', '7 d'], ['earliest', 'All']]

function matchFilter (filter, topic) {
  if (topic.startsWith('$') && /^[#+]/.test(filter)) return false
  const [wanted, levels] = [filter.split('/'), topic.split('/')]
  if (wanted.at(-1) === '#') {
    wanted.pop()
    levels.splice(wanted.length)
  }
  return wanted.length === levels.length && wanted.every((level, index) => level === '+' || level === levels[index])
}

// The name of the stream that reaches back furthest, or undefined.
async function findStream (topic, signal) {
  const { streams } = await get('/streams', {}, signal)
  const getStart = ({ oldest }) => oldest ? Date.parse(oldest) : Number.MAX_VALUE
  return streams
    .filter(({ kind, definition }) => kind === 'stream' && definition.filters.some((each) => matchFilter(each, topic)))
    .sort((a, b) => getStart(a) - getStart(b))[0]?.definition.name
}

// Loads the last hour at once, and other periods on request. The live feed supplies what comes later.
export function createTopicHistory ({ topic, signal, onChange }) {
  let stream
  let period
  let status
  let loaded = { points: [] }
  let attempt = new AbortController()

  function report (text) {
    status = text
    onChange()
  }

  async function load (from) {
    attempt.abort()
    attempt = new AbortController()
    const until = AbortSignal.any([signal, attempt.signal])
    period = from
    loaded = { points: [] }
    try {
      stream = await findStream(topic, until)
      if (!stream) return report(undefined)
      if (!canWrite()) return report('requires a token with the write role')
      report('loading…')
      const { rows, more } = await getRows(path`/export/streams/${stream}`,
        { filter: topic, from, max_payload_bytes: PAYLOAD_BYTES_MAX }, 'messages', MESSAGES_MAX, until)
      const points = rows.map((message) => ({ time: Date.parse(message.time) / 1000, numbers: findNumbers(message) }))
      loaded = { points: points.filter(({ numbers }) => numbers.size > 0), more }
      report(`${more ? 'only the first ' : ''}${pluralize(rows.length, 'message')}`)
    } catch (error) {
      if (!until.aborted) report(`not available (${reasonText(error.message)})`)
    }
  }

  if (topic) load('-1h')
  return {
    render: () => status && h('div', { class: 'page-header history' },
      muted('History', stream && [' in ', streamLink(stream, { filter: topic, from: period })], `: ${status}`),
      canWrite() && segmented('Period', PERIODS, period, load)),

    // Puts the history before the live points. The line breaks between them if values may be missing there.
    prependTo (live, liveIsComplete) {
      const later = live.filter(({ time }) => time > (loaded.points.at(-1)?.time ?? 0))
      const run = !loaded.more && (liveIsComplete || later.length < live.length) ? later[0]?.run : undefined
      return [...loaded.points.map((point) => ({ ...point, run })), ...later]
    }
  }
}
