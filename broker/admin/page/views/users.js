// Run-time users.
import { get, getRows, getTenant, path, post, remove } from '../lib/api.js'
import { confirmAction, openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { checkbox, fieldRow, textField } from '../lib/form.js'
import { linkTo } from '../lib/route.js'
import { actionButton, badge, card, muted, name, pageHeader, reasonText, tenantLink } from '../lib/widgets.js'
import { accessTabs, diffRules, renderRules, rulesField } from './access.js'
import { prefixList } from './prefix-list.js'
import { hasTenants, tenantField } from './tenant-selector.js'

const ROLES_OFFERED_MAX = 1000
const NEW_USER = { client_id: '', disabled: false, restricted: false, roles: [], rules: [] }

// Only what the form has changed, so that concurrent changes of other fields stay.
function diffUser (user, values, roles) {
  const changed = (field, value) => value === user[field] ? undefined : value
  return {
    tenant: values.tenant || undefined,
    password: values.password || undefined,
    client_id: changed('client_id', values.client_id),
    disabled: changed('disabled', 'disabled' in values),
    restricted: changed('restricted', 'restricted' in values),
    add_roles: roles.filter((role) => !user.roles.includes(role)),
    remove_roles: user.roles.filter((role) => !roles.includes(role)),
    ...diffRules(user.rules, values.rules)
  }
}

// Whether the node has an ACL file, which then decides what a user that is not restricted may do.
async function hasAclFile (signal) {
  const { settings } = await get('/config', {}, signal)
  return settings.some(({ key, value }) => key.endsWith('.acl_file') && !['', '""'].includes(value))
}

const renderName = ({ name: user, tenant }) =>
  [h('a', { href: linkTo('clients', { tenant, user }) }, name(user)), tenant && h('small', {}, 'tenant ', tenantLink(tenant))]

function renderAccess (user, aclFile) {
  if (user.restricted) return 'restricted'
  return aclFile ? h('a', { href: linkTo('files', { list: 'rules' }) }, 'ACL file') : badge('warn', 'all topics')
}

// Without `existing` it creates a user.
async function editUser (existing) {
  const user = existing ?? NEW_USER
  let offered, aclFile
  try {
    aclFile = await hasAclFile()
    const { rows } = await getRows('/roles', {}, 'roles', ROLES_OFFERED_MAX)
    offered = [...new Set([...user.roles, ...rows.map((role) => role.name)])]
  } catch (error) {
    showToast(`Cannot open the form: ${reasonText(error.message)}`)
    return false
  }
  const fixedTenant = user.tenant || getTenant()
  return openDialog({
    title: existing ? 'Edit user' : 'Add a user',
    content: [
      existing
        ? h('p', {}, 'Clients of ', name(user.name), ' that could no longer log in are disconnected.')
        : textField('Name', 'name', { required: true }),
      fixedTenant
        ? h('p', {}, 'Tenant: ', name(fixedTenant))
        : !existing && hasTenants() && tenantField({ placeholder: 'none', hint: 'It cannot be changed later.' }).element,
      fieldRow(
        textField('Password', 'password',
          { type: 'password', autocomplete: 'new-password', placeholder: existing ? 'unchanged' : 'none' }),
        textField('Only this client identifier', 'client_id', { value: user.client_id, placeholder: 'any' })),
      offered.length > 0 && h('fieldset', {}, h('legend', {}, 'Roles'),
        offered.map((role) => checkbox(name(role), 'role', user.roles.includes(role), role))),
      rulesField(user.rules),
      checkbox(['Restricted: may do only what rules allow. Adding a rule or a role turns this on.',
        h('small', {}, aclFile ? 'Otherwise the ACL file decides.' : 'Otherwise the user may use all topics.')],
      'restricted', user.restricted),
      checkbox('Disabled: cannot connect', 'disabled', user.disabled)
    ],
    action: existing ? 'Save' : 'Add user',
    async submit (values, form) {
      const change = diffUser(user, values, new FormData(form).getAll('role'))
      await (existing ? post(path`/users/${user.name}`, change) : post('/users', { ...change, name: values.name }))
      showToast('The user was saved.')
    }
  })
}

const deleteUser = (user) => confirmAction({
  title: 'Delete this user?',
  text: [name(user.name),
    ' is deleted, and the clients that logged in with its password are disconnected. This cannot be undone.'],
  action: 'Delete user',
  run: () => remove(path`/users/${user.name}`),
  done: 'The user was deleted.'
})

export function showUsers (context) {
  let aclFile
  const list = prefixList(context, {
    label: 'Name starts with',
    async load (parameters, signal) {
      aclFile = aclFile ?? await hasAclFile(signal)
      return get('/users', parameters, signal)
    },
    field: 'users',
    empty: 'No run-time users. Users from files are in the other tabs.',
    columns: [
      { title: 'User', cell: renderName },
      { title: 'State', cell: (user) => user.disabled ? badge('warn', 'disabled') : badge('good', 'enabled') },
      {
        title: 'Login',
        cell: ({ has_password: hasPassword, client_id: id }) =>
          [hasPassword ? 'password' : 'external', id && h('small', {}, 'as ', name(id))]
      },
      { title: 'Access', cell: (user) => renderAccess(user, aclFile) },
      { title: 'Roles', cell: (user) => user.roles.length > 0 ? user.roles.map((role) => h('div', {}, name(role))) : muted('–') },
      { title: 'Own rules', cell: (user) => renderRules(user.rules) },
      {
        cell: (user) => [
          actionButton('Edit', list.thenRefresh(() => editUser(user)), { class: 'small' }),
          actionButton('Delete', list.thenRefresh(() => deleteUser(user)), { class: 'small danger' })
        ]
      }
    ]
  })
  return [
    pageHeader('Users and rules', actionButton('Add user', list.thenRefresh(() => editUser()), { class: 'primary' })),
    accessTabs('Users'),
    card('', list.elements)
  ]
}
