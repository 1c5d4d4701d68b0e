// The hooks of all nodes.
import { get } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { UNKNOWN, formatBytes, formatCount, formatDateTime } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { table } from '../lib/table.js'
import { address, badge, card, missingNotice, muted, pageHeader, reasonText } from '../lib/widgets.js'

const TONES = { ok: 'good', failing: 'warn', unavailable: 'bad' }

function renderFailure (hook) {
  return hook.last_error ? [reasonText(hook.last_error), h('small', {}, formatDateTime(hook.last_error_time))] : muted('–')
}

export function showHooks ({ signal }) {
  const render = (page, stale) => [
    missingNotice(page.missing),
    table([
      { title: 'Hook', cell: (hook) => [h('strong', {}, hook.name), h('small', {}, address(hook.address))] },
      { title: 'Node', cell: (hook) => hook.node },
      { title: 'State', cell: (hook) => stale ? badge('plain', UNKNOWN) : badge(TONES[hook.state] ?? 'plain', hook.state) },
      { title: 'Calls', cell: (hook) => hook.calls.join(', ') },
      { title: 'Items', numeric: true, cell: (hook) => formatCount(hook.items) },
      { title: 'Failures', numeric: true, cell: (hook) => formatCount(hook.failures) },
      { title: 'Queued', numeric: true, cell: (hook) => formatBytes(hook.queued_bytes) },
      { title: 'Events dropped', numeric: true, cell: (hook) => formatCount(hook.events_dropped) },
      { title: 'Last failure', wide: true, cell: renderFailure }
    ], page.hooks, { empty: ['No hooks. They are defined under ', h('code', {}, 'hooks'), ' in the configuration file.'] })
  ]
  return [pageHeader('Hooks'), card('', livePanel({ signal, load: (attempt) => get('/hooks', {}, attempt), render }).element)]
}
