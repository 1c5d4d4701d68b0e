// Loads data repeatedly while the tab is visible, and knows when the last result has become stale.

const SLOW_MS = 5000

// Calls onChange({ data, updatedAt, error }) after every attempt. With `error`, `data` is the last good result, if any.
// Returns refresh(), which loads at once; refresh({ discard: true }) does not fall back to the last result.
export function poll ({ signal, intervalMs, retryMs = Math.min(intervalMs, 2000), load, onChange }) {
  let state = {}
  let attempt = new AbortController()
  let timer
  let loading = false

  function stop () {
    attempt.abort()
    clearTimeout(timer)
    loading = false
  }

  function report (next) {
    state = next
    onChange(state)
  }

  async function refresh ({ discard = false } = {}) {
    stop()
    if (discard) state = {}
    if (signal.aborted || (document.hidden && state.data)) return
    attempt = new AbortController()
    const own = attempt.signal
    loading = true
    // After a pause, what is on the screen is already old.
    const overdue = Date.now() - state.updatedAt > intervalMs + SLOW_MS
    timer = setTimeout(() => report({ ...state, error: state.error ?? new Error('waiting for the node to respond') }),
      overdue ? 500 : SLOW_MS)
    let next
    try {
      next = { data: await load(own), updatedAt: Date.now() }
    } catch (error) {
      next = { ...state, error }
    }
    if (own.aborted) return
    stop()
    timer = setTimeout(refresh, next.error ? retryMs : intervalMs)
    report(next)
  }

  signal.addEventListener('abort', stop)
  document.addEventListener('visibilitychange', () => { if (!loading) refresh() }, { signal })
  queueMicrotask(refresh)
  return refresh
}
