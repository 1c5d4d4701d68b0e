// The cluster's overview, which one poll provides to the header and to every view. A confined token gets its tenant instead.
import { get, getTenant, isConfined, path, probeToken } from './api.js'
import { poll } from './poll.js'

export function watchCluster (loginSignal) {
  const listeners = new Set()
  let state = {}
  let isProbed = false
  async function load (signal) {
    if (!isProbed) isProbed = await probeToken(signal)
    return get(isConfined() ? path`/tenants/${getTenant()}` : '/overview', {}, signal)
  }
  const refresh = poll({
    signal: loginSignal,
    intervalMs: 2000,
    load,
    onChange (next) {
      state = next
      for (const listener of [...listeners]) {
        if (listeners.has(listener)) listener(state)
      }
    }
  })
  return {
    refresh,
    latest: () => state.data,
    // Calls `listener` with the state of poll(), now and at every change until `signal` aborts.
    subscribe (signal, listener) {
      listeners.add(listener)
      signal.addEventListener('abort', () => listeners.delete(listener))
      listener(state)
    }
  }
}

// { label, tone, reason } of a node of the overview.
export function describeNodeState (node, overview) {
  const missing = overview.missing.find((each) => each.node === node.node)?.reason
  if (node.state !== 'up') return { label: node.state, tone: node.state === 'joining' ? 'warn' : 'bad', reason: missing }
  if (node.duty === 'draining' && node.report.share?.connections === '0') return { label: 'drained', tone: 'warn' }
  if (node.duty && node.duty !== 'full') return { label: node.duty, tone: 'warn' }
  if (node.report.not_ready) return { label: 'not ready', tone: 'bad', reason: node.report.not_ready }
  return { label: 'ready', tone: 'good' }
}
