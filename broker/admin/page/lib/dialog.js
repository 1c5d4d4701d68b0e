// Modal dialogs, and the short message that confirms an action.
import { h } from './dom.js'
import { submitForm } from './form.js'
import { actionButton, button } from './widgets.js'

const TOAST_MS = 5000

export function showToast (...content) {
  const toast = h('p', {}, content)
  document.getElementById('toasts').append(toast)
  setTimeout(() => toast.remove(), TOAST_MS)
}

// Asks, then runs `submit(values, form)`. The dialog stays open if that throws or returns false.
// Resolves when the dialog closes: true if the action was done.
export function openDialog ({ title, content, action, danger = false, submit }) {
  return new Promise((resolve) => {
    // Enter alone must not confirm a destructive action.
    const cancel = button('Cancel', () => dialog.close())
    const confirm = actionButton(action, undefined, { type: 'submit', class: danger ? 'danger solid' : 'primary' })
    const form = submitForm(content, [cancel, confirm], async (values) => {
      if (await submit(values, form) !== false) dialog.close('done')
    })
    cancel.autofocus = !form.querySelector('input, textarea, select')
    const dialog = h('dialog', {
      'aria-label': title,
      onclose () {
        dialog.remove()
        resolve(dialog.returnValue === 'done')
      }
    }, h('h2', {}, title), form)
    document.body.append(dialog)
    dialog.showModal()
  })
}

// For destructive actions. `done` is shown afterwards.
export function confirmAction ({ title, text, action, run, done }) {
  return openDialog({
    title,
    content: h('p', {}, text),
    action,
    danger: true,
    async submit () {
      await run()
      if (done) showToast(done)
    }
  })
}
