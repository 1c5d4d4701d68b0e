// The list of tenants, and the page of each: usage against quota, and the actions on it.
import { find, get, getTenant, isConfined, path, post, remove } from '../lib/api.js'
import { confirmAction, openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { fieldRow, textField } from '../lib/form.js'
import { UNKNOWN, formatBytes, formatCount, formatRate, pluralize } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { actionButton, badge, card, emptyState, facts, fullName, meter, muted, name, notice, pageHeader, tenantLink }
  from '../lib/widgets.js'
import { prefixList } from './prefix-list.js'

const TONES = { enabled: 'good', disabled: 'warn', deleting: 'bad' }
const UNITS = ['', 'KiB', 'MiB', 'GiB', 'TiB']

// `field` names the quota and its rejections, and without max_ its usage. `counts` is what a rejection is.
const QUOTAS = [
  { title: 'Connections', field: 'max_connections', format: formatCount, counts: 'rejected connection' },
  { title: 'Durable sessions', field: 'max_sessions', format: formatCount, counts: 'rejected connection' },
  { title: 'Subscriptions', field: 'max_subscriptions', format: formatCount, counts: 'rejected subscription' },
  { title: 'Stored bytes', field: 'max_stored_bytes', format: formatBytes, counts: 'rejected message', isSize: true },
  { title: 'Message rate', field: 'publish_rate', format: formatRate, counts: 'pause', isRate: true },
  {
    title: 'Byte rate',
    field: 'publish_bytes_rate',
    format: (bytes) => bytes === undefined ? UNKNOWN : `${formatBytes(bytes)}/s`,
    counts: 'pause',
    isSize: true,
    isRate: true
  }
]

export const renderTenantState = ({ state }) => badge(TONES[state] ?? 'plain', state)

function renderUsage (tenant, { title, field, format }) {
  const [used, limit] = [tenant.usage?.[field.replace('max_', '')], Number(tenant[field])]
  return meter(title, Number(used), limit, limit ? `${format(used)} of ${format(limit)}` : format(used))
}

function renderRejections ({ usage }, { field, counts }) {
  if (!usage?.rejections) return UNKNOWN
  return usage.rejections[field] > 0 ? h('strong', { class: 'bad' }, pluralize(usage.rejections[field], counts)) : muted('none')
}

function renderAllRejections ({ usage }) {
  const sum = usage?.rejections && QUOTAS.reduce((total, { field, isRate }) => total + (isRate ? 0 : +usage.rejections[field]), 0)
  return sum > 0 ? h('strong', { class: 'bad' }, formatCount(sum)) : formatCount(sum)
}

// Exact, unlike the figures on the page, so that it parses to the same value.
function formatQuota (value, { isSize }) {
  if (!Number(value)) return ''
  const power = isSize ? UNITS.findLastIndex((_, each) => value % 1024 ** each === 0) : 0
  return `${value / 1024 ** power}${UNITS[power]}`
}

function parseQuota (text, { title, isSize }) {
  const [, digits, unit = ''] = /^(\d+) *([KMGT]iB)?$/.exec(text.replace(/(?<=\d),(?=\d{3}(?!\d))/g, '') || '0') ?? []
  if (!digits || (unit && !isSize)) {
    throw new Error(`${title}: expected a whole number${isSize ? ', which may end in KiB, MiB, GiB or TiB' : ''}.`)
  }
  return String(digits * 1024 ** UNITS.indexOf(unit))
}

// Without `existing` it creates a tenant. It sends only the changed quotas, so that concurrent changes of others stay.
function editTenant (existing) {
  const getInitial = (quota) => formatQuota(existing?.[quota.field], quota)
  const fields = QUOTAS.map((quota) => textField(`${quota.title}${quota.isRate ? ', per second' : ''}`, quota.field,
    { value: getInitial(quota), placeholder: existing ? 'unlimited' : 'default' }))
  return openDialog({
    title: existing ? 'Edit quotas' : 'Add a tenant',
    content: [
      existing
        ? h('p', {}, 'Lowering a quota of ', name(existing.name), ' disconnects and deletes nothing.')
        : textField('Name', 'name', { required: true, hint: 'Up to 64 letters, digits, dots, underscores or hyphens.' }),
      fieldRow(fields.slice(0, 3)),
      fieldRow(fields.slice(3)),
      h('small', {}, 'Quotas are for the whole cluster, and 0 is unlimited. Bytes may have a unit, as in 10GiB.')
    ],
    action: existing ? 'Save' : 'Add tenant',
    async submit (values) {
      const change = Object.fromEntries(QUOTAS.filter((quota) => values[quota.field].trim() !== getInitial(quota))
        .map((quota) => [quota.field, parseQuota(values[quota.field].trim(), quota)]))
      await (existing ? post(path`/tenants/${existing.name}`, change) : post('/tenants', { ...change, name: values.name }))
      showToast('The tenant was saved.')
    }
  })
}

const switchState = (tenant, action) => confirmAction({
  title: `${action} this tenant?`,
  text: ['The clients of ', name(tenant.name),
    action === 'Enable' ? ' can connect again.' : ' are disconnected, and cannot connect until it is enabled. Its data is kept.'],
  action,
  run: () => post(path`/tenants/${tenant.name}`, { disabled: action === 'Disable' })
})

const deleteTenant = (tenant) => openDialog({
  title: 'Delete this tenant?',
  content: [
    h('p', {}, 'The clients of ', name(tenant.name),
      ' are disconnected, and its users, sessions, retained messages and streams are deleted. This cannot be undone.'),
    textField('Type its name to confirm', 'name', { required: true })
  ],
  action: 'Delete tenant',
  danger: true,
  async submit (values) {
    if (values.name !== tenant.name) throw new Error('The name does not match.')
    await remove(path`/tenants/${tenant.name}`)
  }
})

function renderActions (tenant, refresh) {
  const thenRefresh = (act) => async () => { if (await act()) refresh() }
  const fixed = tenant.from_file && { disabled: true, title: 'The configuration file defines this tenant' }
  const action = tenant.state === 'disabled' ? 'Enable' : 'Disable'
  return [
    actionButton('Edit quotas', thenRefresh(() => editTenant(tenant)), fixed),
    actionButton(action, thenRefresh(() => switchState(tenant, action))),
    actionButton('Delete', thenRefresh(() => deleteTenant(tenant)), { class: 'danger', ...fixed })
  ]
}

function renderTenant (tenant, refresh) {
  const { usage } = tenant
  const describeTraffic = (way) =>
    usage ? `${pluralize(usage[`messages_${way}`], 'message')}, ${formatBytes(usage[`bytes_${way}`])}` : UNKNOWN
  return [
    h('div', { class: 'page-header' },
      h('div', { class: 'subject' }, fullName(tenant.name), renderTenantState(tenant)),
      h('div', { class: 'actions' }, h('a', { class: 'button', href: linkTo('clients') }, 'Clients'),
        !isConfined() && tenant.state !== 'deleting' && renderActions(tenant, refresh))),
    tenant.from_file && !isConfined() && notice('plain', 'To change its quotas, edit the configuration file and reload it.'),
    card('Quotas', table([
      { title: 'Quota', cell: (quota) => quota.title },
      { title: 'Usage', cell: (quota) => renderUsage(tenant, quota) },
      { title: 'Limit', cell: ({ field, format }) => Number(tenant[field]) ? format(tenant[field]) : muted('unlimited') },
      { title: 'Rejections and pauses', cell: (quota) => renderRejections(tenant, quota) }
    ], QUOTAS)),
    card(['Traffic ', muted('since the nodes started')], facts([
      ['Received from its clients', describeTraffic('received')],
      ['Sent to them', describeTraffic('sent')],
      ['Dropped', formatCount(usage?.messages_dropped)]
    ]))
  ]
}

export function showTenant ({ signal }) {
  const panel = livePanel({
    signal,
    intervalMs: 2000,
    load: async (attempt) => ({ tenant: await find(path`/tenants/${getTenant()}`, attempt) }),
    render: ({ tenant }) =>
      tenant ? renderTenant(tenant, panel.refresh) : emptyState('There is no tenant named ', name(getTenant()), '.')
  })
  return [pageHeader('Tenant', !isConfined() && h('a', { href: linkTo('tenants') }, 'All tenants')), panel.element]
}

export function showTenants (context) {
  if (isConfined()) return showTenant(context)
  const list = prefixList(context, {
    label: 'Name starts with',
    load: (parameters, signal) => get('/tenants', parameters, signal),
    field: 'tenants',
    empty: 'No tenants. A tenant has its own topics, client identifiers and quotas.',
    columns: [
      { title: 'Tenant', cell: (tenant) => [tenantLink(tenant.name), tenant.from_file && h('small', {}, 'from the file')] },
      { title: 'State', cell: renderTenantState },
      ...QUOTAS.map((quota) => ({ title: quota.title, cell: (tenant) => renderUsage(tenant, quota) })),
      { title: 'Rejections', numeric: true, cell: renderAllRejections }
    ]
  })
  return [pageHeader('Tenants', actionButton('Add tenant', list.thenRefresh(() => editTenant()), { class: 'primary' })),
    card('', list.elements)]
}
