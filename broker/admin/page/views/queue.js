// The oldest messages in the queue of a durable session or a bridge.
import { get, isConfined, path } from '../lib/api.js'
import { showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { formatBytes, formatCount, formatDuration } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { countBase64Bytes, renderPayload } from '../lib/payload.js'
import { table } from '../lib/table.js'
import { actionButton, button, card, muted, name, reasonText } from '../lib/widgets.js'

const MESSAGES_SHOWN = 20
// An export cannot truncate payloads.
const PAYLOAD_BYTES_MAX = 2 ** 20

const renderTopic = ({ topic }) => topic ? name(topic) : muted('delivered; awaits its QoS 2 release')

const COLUMNS = [
  { title: 'Topic', cell: (message) => [renderTopic(message), message.group && h('small', {}, 'for ', name(message.group))] },
  { title: 'QoS', cell: (message) => `${message.qos}${message.retain ? ', retained' : ''}` },
  { title: 'Size', numeric: true, cell: (message) => formatBytes(message.payload_bytes) },
  { title: 'Expires in', numeric: true, cell: ({ expires_in_s: left }) => left === undefined ? 'never' : formatDuration(left) }
]

function renderExported (message) {
  const bytes = countBase64Bytes(message.payload)
  return h('div', { class: 'message' },
    h('h3', {}, renderTopic(message), muted(`QoS ${message.qos} · ${formatBytes(bytes)}`)),
    renderPayload({ ...message, payload_bytes: bytes }, 'auto'))
}

// Shows nothing while there is no such session, or its queue is empty. Payloads come from the export, which needs a write token.
export function createQueuePanel (id, signal) {
  let exported // the queue as it was when the payloads were requested

  async function togglePayloads () {
    try {
      exported = exported ? undefined : (await get(path`/export/sessions/${id}`, {}, signal)).queued.slice(0, MESSAGES_SHOWN)
      panel.refresh()
    } catch (error) {
      if (!signal.aborted) showToast(`Cannot read the payloads: ${reasonText(error.message)}`)
    }
  }

  async function load (attempt) {
    try {
      return await get(path`/sessions/${id}/messages`, { limit: MESSAGES_SHOWN }, attempt)
    } catch (error) {
      if (error.status === 404) return { messages: [] }
      throw error
    }
  }

  function render ({ messages, queued }) {
    if (messages.length === 0) {
      exported = undefined
      return undefined
    }
    const oversized = messages.some((message) => message.payload_bytes > PAYLOAD_BYTES_MAX) &&
      { disabled: true, title: `A payload exceeds ${formatBytes(PAYLOAD_BYTES_MAX)}; read it with ternctl export` }
    return card('',
      h('div', { class: 'page-header' },
        h('h2', {}, 'Queued messages ', muted(`oldest ${(exported ?? messages).length} of ${formatCount(queued)}`)),
        exported
          ? button('Hide payloads', togglePayloads, { class: 'small' })
          : !isConfined() && actionButton('Show payloads', togglePayloads, { class: 'small', ...oversized })),
      exported ? exported.map(renderExported) : table(COLUMNS, messages))
  }

  // Slower than its page, because the node may have to read these messages from disk.
  const panel = livePanel({ signal, intervalMs: 10000, load, render })
  panel.element.classList.add('queue')
  return panel
}
