// Pages through the messages of a stream, which may be the dead letters of a queue or sink.
import { canWrite, get, path } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { readForm, searchForm, textField } from '../lib/form.js'
import { formatDateTime, formatReason } from '../lib/format.js'
import { pagedPanel } from '../lib/panel.js'
import { previewPayload } from '../lib/payload.js'
import { table } from '../lib/table.js'
import { badge, card, clientLink, emptyState, muted, name, topicLink } from '../lib/widgets.js'

const PAGE = { limit: 20, max_payload_bytes: 128 }

// A queue gives a code, and a sink the text of an error.
const renderReason = (reason) => /^[a-z_]+$/.test(reason) ? badge('bad', formatReason(reason)) : name(reason, Infinity)

const DEAD_LETTER_COLUMNS = [
  { title: 'Original time', cell: (message) => formatDateTime(message.original_time) },
  { title: 'Attempts', numeric: true, cell: (message) => message.attempts ? String(message.attempts) : muted('–') },
  { title: 'Reason', cell: (message) => renderReason(message.reason) }
]

function renderPage ({ messages, next }) {
  return table([
    { title: 'Topic', cell: (message) => topicLink(message.topic) },
    { title: 'Time', cell: (message) => formatDateTime(message.time) },
    { title: 'Offset', cell: (message) => `${message.partition}:${message.offset}` },
    ...messages[0]?.reason ? DEAD_LETTER_COLUMNS : [],
    { title: 'Publisher', cell: (message) => message.publisher ? clientLink(message.publisher) : muted('–') },
    { title: 'Payload', wide: true, cell: (message) => h('code', { class: 'preview' }, name(previewPayload(message), Infinity)) }
  ], messages, { empty: next ? 'No match in this part of the stream.' : 'No messages.' })
}

// Returns { element, restart() }.
export function createMessagesCard (title, stream, { query, signal }) {
  if (!canWrite()) {
    return { element: card(title, emptyState('Reading messages requires a token with the write role.')), restart () {} }
  }
  const form = searchForm(signal, [
    textField('Topic filter', 'filter', { type: 'search', value: query.filter, placeholder: 'all topics' }),
    textField('From', 'from', { value: query.from, placeholder: 'earliest, -1h, a time, or an offset such as 2:17' })
  ], () => panel.restart())
  const load = (cursor, attempt) => get(path`/export/streams/${stream}`, { ...readForm(form), ...PAGE, cursor }, attempt)
  const panel = pagedPanel({ signal, intervalMs: 10000, load, render: renderPage })
  return { element: card([title, ' ', muted('oldest first')], form, panel.element), restart: panel.restart }
}
