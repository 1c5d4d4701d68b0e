// Regions of a view that show polled data, and say so when it is stale or could not be loaded.
import { h, update } from './dom.js'
import { formatTime } from './format.js'
import { poll } from './poll.js'
import { button, emptyState, notice, reasonText } from './widgets.js'

export function staleNotice ({ data, updatedAt, error }) {
  if (!error) return undefined
  return data
    ? notice('warn', h('strong', {}, 'Stale. '),
      `Last updated at ${formatTime(updatedAt)}: ${reasonText(error.message)}.`)
    : notice('bad', h('strong', {}, 'Not available: '), reasonText(error.message))
}

// Shows a state of poll(). `render(data, stale)` builds the content.
export function showState (element, state, render) {
  const stale = Boolean(state.error)
  const content = state.data ? render(state.data, stale) : !stale && emptyState('Loading…')
  update(element, h('div', {}, staleNotice(state)), h('div', { class: stale ? 'stack stale' : 'stack' }, content))
}

export function livePanel ({ signal, intervalMs = 5000, load, render }) {
  const element = h('div', { class: 'panel' })
  showState(element, {}, render)
  const refresh = poll({ signal, intervalMs, load, onChange: (state) => showState(element, state, render) })
  return { element, refresh }
}

export function clusterPanel ({ cluster, signal }, render) {
  const element = h('div', { class: 'panel' })
  cluster.subscribe(signal, (state) => showState(element, state, render))
  return element
}

// A livePanel for one page of a list. `load(cursor, signal)` returns a response with `next`; restart() returns to the first page.
export function pagedPanel ({ signal, intervalMs, load, render }) {
  let cursors = [''] // of the pages up to this one
  function turnTo (next) {
    cursors = next
    panel.refresh({ discard: true })
  }
  function renderPage ({ page, trail }) {
    return [render(page), (trail.length > 1 || page.next) && h('div', { class: 'pager' },
      button('Previous', () => turnTo(trail.slice(0, -1)), { disabled: trail.length === 1 }),
      `Page ${trail.length}`,
      button('Next', () => turnTo([...trail, page.next]), { disabled: !page.next }))]
  }
  const panel = livePanel({
    signal,
    intervalMs,
    load: async (attempt) => ({ trail: cursors, page: await load(cursors.at(-1), attempt) }),
    render: renderPage
  })
  return { ...panel, restart: () => turnTo(['']) }
}
