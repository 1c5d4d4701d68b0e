// The field that suggests tenants, and the selector above the views that can show one tenant.
import { get, getTenant, isConfined } from '../lib/api.js'
import { h, update } from '../lib/dom.js'
import { textField } from '../lib/form.js'
import { linkTo, linkToItem, parseRoute, takesTenant } from '../lib/route.js'
import { badge, button } from '../lib/widgets.js'
import { renderTenantState } from './tenants.js'

const SUGGESTIONS_MAX = 20

let fieldCount = 0
let anyTenant = false

export const hasTenants = () => anyTenant

// `loaded` resolves to the first suggestions, or to undefined if they are unknown.
export function tenantField (attributes) {
  const options = h('datalist', { id: `tenants-${fieldCount++}` })
  const element = textField('Tenant', 'tenant', { list: options.id, maxlength: 64, oninput: suggest, ...attributes })
  element.append(options)
  async function suggest () {
    const prefix = element.querySelector('input').value
    // A name can still be typed when this fails.
    const { tenants } = await get('/tenants', { prefix, limit: SUGGESTIONS_MAX }).catch(() => ({}))
    if (tenants && prefix === element.querySelector('input').value) {
      if (!prefix) anyTenant = tenants.length > 0
      update(options, tenants.map((tenant) => h('option', { value: tenant.name })))
    }
    return tenants
  }
  return { element, loaded: suggest() }
}

// Keeps the search of a list. The page of one item gives way to its list.
function switchTenant (tenant) {
  const { section, name, query } = parseRoute(location.hash)
  if (tenant !== getTenant()) location.hash = linkTo(section, { ...name ? {} : query, tenant })
}

export async function showTenantSelector (section, signal) {
  const bar = document.getElementById('tenant')
  const applies = takesTenant(section) && !isConfined()
  const selected = getTenant()
  bar.hidden = !applies || !(selected || anyTenant)
  if (!applies) return bar.replaceChildren()
  const onchange = ({ target }) => { if (!signal.aborted) switchTenant(target.value.trim()) }
  const field = tenantField({ value: selected, placeholder: 'All', onchange })
  const state = h('span', { class: 'actions' })
  bar.replaceChildren(h('div', { class: 'actions' }, field.element,
    selected && button('Show all', () => switchTenant('')), state))
  const tenants = await field.loaded
  if (signal.aborted || !tenants) return
  bar.hidden = !(selected || anyTenant)
  const tenant = tenants.find(({ name }) => name === selected)
  if (tenant) update(state, renderTenantState(tenant), h('a', { href: linkToItem('tenants', selected) }, 'Usage'))
  else if (selected) update(state, badge('bad', 'no such tenant'))
}
