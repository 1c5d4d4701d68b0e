// Run-time bans of clients, users and networks.
import { get, getTenant, path, post, remove } from '../lib/api.js'
import { confirmAction, openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { fieldRow, selectField, textField } from '../lib/form.js'
import { formatDateTime } from '../lib/format.js'
import { linkTo } from '../lib/route.js'
import { escapeName, shorten } from '../lib/text.js'
import { actionButton, card, muted, name, pageHeader } from '../lib/widgets.js'
import { prefixList } from './prefix-list.js'

const KINDS = [['client', 'Client identifier'], ['user', 'User'], ['network', 'Address or network']]
const DURATIONS = [['600', '10 minutes'], ['3600', '1 hour'], ['86400', '1 day'], ['604800', '7 days'], ['0', 'Until lifted']]

// `choices` has a client's value for each kind. Without it, the user types the value.
export function openBanDialog (choices) {
  const describeChoice = ([kind, label]) => [kind, `${label}: ${escapeName(shorten(choices[kind], 40))}`]
  return openDialog({
    title: choices ? 'Ban this client?' : 'Add a ban',
    content: [
      h('p', {}, 'Every client that matches is disconnected, and cannot connect while the ban lasts.',
        getTenant() && ' The ban of an address applies to all tenants.'),
      fieldRow(
        selectField('Ban by', 'kind', choices ? KINDS.filter(([kind]) => choices[kind]).map(describeChoice) : KINDS),
        selectField('Duration', 'duration', DURATIONS, '3600')),
      !choices && textField('Value', 'value', { required: true }),
      textField('Reason', 'reason', { hint: 'For operators. Clients do not see it.' })
    ],
    action: 'Ban',
    danger: true,
    async submit ({ kind, value, reason, duration }) {
      const tenant = (kind !== 'network' && getTenant()) || undefined
      await post('/bans', { tenant, kind, value: choices ? choices[kind] : value, reason, duration_s: Number(duration) })
      showToast('The ban is in force.')
    }
  })
}

export function showBans (context) {
  const lift = (ban) => confirmAction({
    title: 'Lift this ban?',
    text: [`The ${ban.kind} `, name(ban.value), ' can connect again.'],
    action: 'Lift ban',
    run: () => remove(path`/bans/${ban.kind}/${ban.value}`),
    done: 'The ban was lifted.'
  })
  const list = prefixList(context, {
    label: 'Value starts with',
    load: (parameters, signal) => get('/bans', parameters, signal),
    field: 'bans',
    empty: 'No bans.',
    columns: [
      { title: 'Value', cell: (ban) => name(ban.value) },
      { title: 'Kind', cell: (ban) => ban.kind },
      { title: 'Reason', cell: (ban) => ban.reason ? name(ban.reason, 256) : muted('–') },
      { title: 'Created', cell: (ban) => formatDateTime(ban.created_at) },
      { title: 'Expires', cell: (ban) => ban.expires_at ? formatDateTime(ban.expires_at) : 'never' },
      { cell: (ban) => actionButton('Lift', list.thenRefresh(() => lift(ban)), { class: 'small' }) }
    ]
  })
  return [
    pageHeader('Bans', actionButton('Add ban', list.thenRefresh(() => openBanDialog()), { class: 'primary' })),
    card('', list.elements),
    h('p', { class: 'muted' }, 'The ', h('a', { href: linkTo('files', { list: 'bans' }) }, 'ban file'), ' may hold more.')
  ]
}
