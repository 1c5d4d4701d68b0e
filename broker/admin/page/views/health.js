// The state of the cluster in the header, and the alerts above every view.
import { canWrite, getTenant, isConfined } from '../lib/api.js'
import { describeNodeState } from '../lib/cluster.js'
import { h, update } from '../lib/dom.js'
import { formatTime } from '../lib/format.js'
import { badge, notice, reasonText, tenantLink } from '../lib/widgets.js'

function summarize ({ data, error }) {
  if (error) return badge('warn', 'State unknown')
  if (data.quorum_problem) return badge('bad', 'Quorum lost')
  const ready = data.nodes.filter((node) => describeNodeState(node, data).label === 'ready')
  // A ready arbiter serves nobody.
  const serves = ready.some((node) => node.role !== 'arbiter')
  const tone = ready.length === data.nodes.length ? 'good' : serves ? 'warn' : 'bad'
  return badge(tone, `${ready.length} of ${data.nodes.length} ready`)
}

function describeProblem ({ data, error, updatedAt }) {
  if (error) {
    const node = data?.node ?? 'the node'
    return notice('bad', h('strong', {}, data ? `No data from ${node} since ${formatTime(updatedAt)}: ` : 'No data yet: '),
      `${reasonText(error.message)}. The console keeps trying. Any other node serves it too.`)
  }
  return data.quorum_problem && notice('bad', data.quorum_problem)
}

export function showHealth (state) {
  update(document.getElementById('health'),
    isConfined() ? ['Tenant ', tenantLink(getTenant())] : h('a', { href: '#/nodes' }, summarize(state)))
  update(document.getElementById('alerts'), describeProblem(state))
  update(document.getElementById('served-by'),
    state.data && [!isConfined() && `Served by ${state.data.node}`, !canWrite() && h('strong', {}, 'Read-only')])
}
