// Roles: named sets of access rules.
import { get, path, post, remove } from '../lib/api.js'
import { confirmAction, openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { textField } from '../lib/form.js'
import { formatCount, pluralize } from '../lib/format.js'
import { actionButton, card, name, pageHeader } from '../lib/widgets.js'
import { accessTabs, diffRules, renderRules, rulesField } from './access.js'
import { prefixList } from './prefix-list.js'

// Without `role` it creates one.
function editRole (role) {
  const rules = role?.rules ?? []
  return openDialog({
    title: role ? 'Edit role' : 'Add a role',
    content: [
      role
        ? h('p', {}, 'Changes of ', name(role.name), ` apply to its ${pluralize(role.users, 'user')} at once.`)
        : textField('Name', 'name', { required: true }),
      rulesField(rules)
    ],
    action: role ? 'Save' : 'Add role',
    async submit (values) {
      const change = diffRules(rules, values.rules)
      await (role ? post(path`/roles/${role.name}`, change) : post('/roles', { ...change, name: values.name }))
      showToast('The role was saved.')
    }
  })
}

const deleteRole = (role) => confirmAction({
  title: 'Delete this role?',
  text: [name(role.name), ' and its rules are deleted. This cannot be undone.'],
  action: 'Delete role',
  run: () => remove(path`/roles/${role.name}`),
  done: 'The role was deleted.'
})

export function showRoles (context) {
  const list = prefixList(context, {
    label: 'Name starts with',
    load: (parameters, signal) => get('/roles', parameters, signal),
    field: 'roles',
    empty: 'No roles.',
    columns: [
      { title: 'Role', cell: (role) => name(role.name) },
      { title: 'Rules', cell: (role) => renderRules(role.rules) },
      { title: 'Users', numeric: true, cell: (role) => formatCount(role.users) },
      {
        cell: (role) => [
          actionButton('Edit', list.thenRefresh(() => editRole(role)), { class: 'small' }),
          actionButton('Delete', list.thenRefresh(() => deleteRole(role)), { class: 'small danger' })
        ]
      }
    ]
  })
  return [
    pageHeader('Users and rules', actionButton('Add role', list.thenRefresh(() => editRole()), { class: 'primary' })),
    accessTabs('Roles'),
    card('', list.elements)
  ]
}
