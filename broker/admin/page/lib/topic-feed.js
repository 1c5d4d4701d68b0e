// Fills a TopicTree from the live feed and from the retained messages.
import { canWrite, find, get, getRows, getTenant, path } from './api.js'
import { countBase64Bytes } from './payload.js'
import { poll } from './poll.js'

export const RETAINED_TOPICS_MAX = 5000
const RETAINED_REFRESH_MS = 30000
const PREVIEW_BYTES_MAX = 4096
const PREVIEWS_PER_POLL = 25
// A node closes a feed after this time without a read.
const FEED_IDLE_MS = 15000

// One feed per page, whatever filters it watches in turn.
const FEED_ID = `console-${crypto.getRandomValues(new Uint32Array(2)).join('-')}`

// Returns it in the shape of a feed's message, or undefined.
export async function loadRetained (topic, signal) {
  const message = await find(path`/retained/${topic}`, signal)
  return message && { ...message, retain: true, payload_bytes: countBase64Bytes(message.payload) }
}

// Copies the beginning; a slice would keep the whole string alive.
export const truncateForPreview = (message) => ({ ...message, payload: btoa(atob(message.payload.slice(0, 512))) })

// Calls onChange({ feed, retained }), both states of poll(), after each change of the tree. The data of `feed` is
// { messages, missing, skipped }. A message's `run` changes when messages before it may be missing because nobody read the feed.
// `listVisible()` returns the nodes whose retained values should be loaded.
export function watchTopics ({ signal, filter, tree, listVisible, hasTenants, onChange }) {
  const coversTenants = filter === '#' && !getTenant()
  const states = { feed: {}, retained: {} }
  const report = (key) => (state) => {
    states[key] = state
    onChange(states)
  }
  let run = 0
  let readAt = Infinity
  let skipped = 0

  async function readFeed (attempt) {
    const parameters = { filter, max_payload_bytes: /[#+]/.test(filter) ? PREVIEW_BYTES_MAX : 65536 }
    if (states.feed.error || Date.now() - readAt > FEED_IDLE_MS) run++
    const url = `${canWrite() ? '/export' : ''}/feeds/${FEED_ID}`
    const page = await get(url, parameters, attempt)
    if (coversTenants && hasTenants()) {
      const inTenants = await get(`${url}-tenants`, { ...parameters, filter: '$tenant/#' }, attempt)
      page.messages.push(...inTenants.messages)
      skipped += Number(inTenants.skipped)
    }
    readAt = Date.now()
    skipped += Number(page.skipped)
    for (const message of page.messages) tree.addMessage(Object.assign(message, { run, receivedAt: performance.now() }))
    return { messages: page.messages, missing: page.missing, skipped }
  }

  async function listRetained (attempt) {
    const listedAt = performance.now()
    const list = (each, max) => getRows('/retained', { filter: each }, 'topics', max, attempt)
    const lists = [await list(filter, RETAINED_TOPICS_MAX)]
    if (coversTenants) lists.push(await list('$tenant/#', RETAINED_TOPICS_MAX - lists[0].rows.length))
    const [rows, more] = [lists.flatMap((each) => each.rows), lists.some((each) => each.more)]
    tree.applyRetainedList(rows, !more, listedAt)
    return { more }
  }

  // The list has no payloads, so they are loaded for the rows on the screen.
  async function loadPreviews (attempt) {
    const due = listVisible().filter(({ retained }) => retained && retained.payload_bytes <= PREVIEW_BYTES_MAX &&
      performance.now() - retained.checkedAt > RETAINED_REFRESH_MS)
    due.sort((a, b) => Number(Boolean(a.retained.message)) - Number(Boolean(b.retained.message)))
    for (const node of due.slice(0, PREVIEWS_PER_POLL)) {
      const askedAt = performance.now()
      if (node.retained) node.retained.checkedAt = askedAt
      const message = await loadRetained(node.topic, attempt)
      if (node.retainedChangedAt < askedAt) tree.setRetained(node, message && truncateForPreview(message))
    }
    return due.length
  }

  poll({ signal, intervalMs: 1000, load: readFeed, onChange: report('feed') })
  poll({ signal, intervalMs: RETAINED_REFRESH_MS, load: listRetained, onChange: report('retained') })
  poll({ signal, intervalMs: 400, load: loadPreviews, onChange: ({ data }) => data && onChange(states) })
}
