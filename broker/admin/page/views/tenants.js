// The list of tenants, and the page of each: usage against quota, and the actions on it.
import { find, get, getTenant, isConfined, path, post, remove } from '../lib/api.js'
import { confirmAction, openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { fieldRow, textField } from '../lib/form.js'
import { UNKNOWN, formatBytes, formatCount, formatRate, pluralize } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { actionButton, badge, card, emptyState, facts, fullName, meter, muted, name, notice, pageHeader, reasonText, tenantLink }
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

const STORED_KINDS = [
  ['sessions', 'Durable sessions'],
  ['retained', 'Retained messages'],
  ['streams', 'Limits of its streams'],
  ['clients', 'Connected clients'],
  ['global_copies', 'In global sessions, streams, queues and sinks']
]

export function renderTenantState ({ state, usage }) {
  const reached = QUOTAS.filter(({ field }) => usage?.reached?.includes(field))
  if (state !== 'enabled' || reached.length === 0) return badge(TONES[state] ?? 'plain', state)
  return badge(reached.every(({ isRate }) => isRate) ? 'warn' : 'bad',
    `at quota: ${reached.map(({ title }) => title.toLowerCase()).join(', ')}`)
}

const renderWarning = (text) => notice('warn', h('strong', {}, 'Warning: '), `${reasonText(text)}.`)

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

function parseQuota (text, { title, isSize, isRate }) {
  const plain = text.replace(/(?<=\d)[,_](?=\d{3}(?!\d))|^unlimited$/g, '').replace(isRate ? /(?<=.)\/s$/ : '', '')
  const [, digits, unit = ''] = /^(\d+) *([KMGT]iB)?$/.exec(plain || '0') ?? []
  if (!digits || (unit && !isSize)) {
    throw new Error(`${title}: expected a whole number${isSize ? ', which may end in KiB, MiB, GiB or TiB' : ''}.`)
  }
  return String(digits * 1024 ** UNITS.indexOf(unit))
}

// Without `existing` it creates a tenant. It sends only the changed quotas, so that concurrent changes of others stay.
// The warnings of the response go into the element `warnings`.
function editTenant (warnings, existing, firstWarning) {
  const getInitial = (quota) => formatQuota(existing?.[quota.field], quota)
  const fields = QUOTAS.map((quota) => textField(`${quota.title}${quota.isRate ? ', per second' : ''}`, quota.field,
    { value: getInitial(quota), placeholder: existing ? 'unlimited' : 'default' }))
  return openDialog({
    title: existing ? 'Edit quotas' : 'Add a tenant',
    content: [
      firstWarning ? renderWarning(firstWarning) : undefined,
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
      const saved = await (existing
        ? post(path`/tenants/${existing.name}`, change)
        : post('/tenants', { ...change, name: values.name }))
      warnings.replaceChildren(...saved.warnings.map(renderWarning))
      warnings.hidden = saved.warnings.length === 0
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

function renderActions (tenant, refresh, warnings) {
  const thenRefresh = (act) => async () => { if (await act()) refresh() }
  const fixed = tenant.from_file && { disabled: true, title: 'The configuration file defines this tenant' }
  const action = tenant.state === 'disabled' ? 'Enable' : 'Disable'
  return [
    actionButton('Edit quotas', thenRefresh(() => editTenant(warnings, tenant)), fixed),
    actionButton(action, thenRefresh(() => switchState(tenant, action))),
    actionButton('Delete', thenRefresh(() => deleteTenant(tenant)), { class: 'danger', ...fixed })
  ]
}

function renderTenant (tenant, refresh, warnings) {
  const { usage } = tenant
  const describeTraffic = (way) =>
    usage ? `${pluralize(usage[`messages_${way}`], 'message')}, ${formatBytes(usage[`bytes_${way}`])}` : UNKNOWN
  return [
    h('div', { class: 'page-header' },
      h('div', { class: 'subject' }, fullName(tenant.name), renderTenantState(tenant)),
      h('div', { class: 'actions' }, h('a', { class: 'button', href: linkTo('clients') }, 'Clients'),
        !isConfined() && tenant.state !== 'deleting' && renderActions(tenant, refresh, warnings))),
    tenant.from_file && !isConfined() && notice('plain', 'To change its quotas, edit the configuration file and reload it.'),
    card('Quotas', table([
      { title: 'Quota', cell: (quota) => quota.title },
      { title: 'Usage', cell: (quota) => renderUsage(tenant, quota) },
      { title: 'Limit', cell: ({ field, format }) => Number(tenant[field]) ? format(tenant[field]) : muted('unlimited') },
      { title: 'Rejections and pauses', cell: (quota) => renderRejections(tenant, quota) }
    ], QUOTAS)),
    usage?.stored_by_kind &&
      card('Stored bytes', facts(STORED_KINDS.map(([kind, title]) => [title, formatBytes(usage.stored_by_kind[kind])]))),
    card(['Traffic ', muted('since the nodes started')], facts([
      ['Received from its clients', describeTraffic('received')],
      ['Sent to them', describeTraffic('sent')],
      ['Dropped', formatCount(usage?.messages_dropped)]
    ]))
  ]
}

export function showTenant ({ signal }) {
  const warnings = h('div', { class: 'stack', hidden: true })
  const panel = livePanel({
    signal,
    intervalMs: 2000,
    load: async (attempt) => ({ tenant: await find(path`/tenants/${getTenant()}`, attempt) }),
    render: ({ tenant }) =>
      tenant ? renderTenant(tenant, panel.refresh, warnings) : emptyState('There is no tenant named ', name(getTenant()), '.')
  })
  return [pageHeader('Tenant', !isConfined() && h('a', { href: linkTo('tenants') }, 'All tenants')), warnings, panel.element]
}

export function showTenants (context) {
  if (isConfined()) return showTenant(context)
  const warnings = h('div', { class: 'stack', hidden: true })
  let firstWarning
  const list = prefixList(context, {
    label: 'Name starts with',
    async load (parameters, signal) {
      const page = await get('/tenants', parameters, signal)
      firstWarning = page.first_tenant_warning
      return page
    },
    field: 'tenants',
    empty: 'No tenants. A tenant has its own topics, client identifiers and quotas.',
    columns: [
      { title: 'Tenant', cell: (tenant) => [tenantLink(tenant.name), tenant.from_file && h('small', {}, 'from the file')] },
      { title: 'State', cell: renderTenantState },
      ...QUOTAS.map((quota) => ({ title: quota.title, cell: (tenant) => renderUsage(tenant, quota) })),
      { title: 'Rejections', numeric: true, cell: renderAllRejections }
    ]
  })
  const add = list.thenRefresh(() => editTenant(warnings, undefined, firstWarning))
  return [pageHeader('Tenants', actionButton('Add tenant', add, { class: 'primary' })), warnings, card('', list.elements)]
}
