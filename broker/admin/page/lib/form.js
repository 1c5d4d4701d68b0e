// Form fields, and forms that search or submit.
import { h } from './dom.js'
import { saveQuery } from './route.js'
import { reasonText } from './widgets.js'

const SEARCH_DELAY_MS = 300
const PLAIN = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }

const field = (label, control, hint) =>
  h('label', { class: 'field' }, h('span', {}, label), control, hint && h('small', {}, hint))

export const textField = (label, name, { hint, ...attributes } = {}) =>
  field(label, h('input', { name, ...PLAIN, ...attributes }), hint)

export function textArea (label, name, { hint, value = '', ...attributes } = {}) {
  const control = h('textarea', { name, rows: 4, ...PLAIN, ...attributes })
  control.defaultValue = value
  return field(label, control, hint)
}

// `options`: [value, label].
export function selectField (label, name, options, current) {
  return field(label,
    h('select', { name }, options.map(([value, text]) => h('option', { value, selected: value === current }, text))))
}

export function checkbox (label, name, checked, value = 'on') {
  return h('label', { class: 'check' }, h('input', { type: 'checkbox', name, checked, value }), h('span', {}, label))
}

export const fieldRow = (...fields) => h('div', { class: 'field-row' }, fields)
export const readForm = (form) => Object.fromEntries(new FormData(form))

// Keeps its values in the URL, and calls `onSearch` when they have changed.
export function searchForm (signal, fields, onSearch) {
  let timer
  function search () {
    clearTimeout(timer)
    if (signal.aborted) return
    saveQuery(readForm(form))
    onSearch()
  }
  const form = h('form', {
    class: 'field-row',
    role: 'search',
    oninput () {
      clearTimeout(timer)
      timer = setTimeout(search, SEARCH_DELAY_MS)
    },
    onsubmit (event) {
      event.preventDefault()
      search()
    }
  }, fields, h('button', { hidden: true }))
  return form
}

// Runs `submit(values, form)`, once at a time, and shows its error above the buttons.
export function submitForm (fields, buttons, submit) {
  const error = h('p', { class: 'notice bad', role: 'alert', hidden: true })
  async function onsubmit (event) {
    event.preventDefault()
    if (form.ariaBusy) return
    form.ariaBusy = 'true'
    error.hidden = true
    try {
      await submit(readForm(form), form)
    } catch (failure) {
      error.replaceChildren(h('span', {}, reasonText(failure.message)))
      error.hidden = false
    }
    form.ariaBusy = null
  }
  const form = h('form', { class: 'stack', onsubmit }, fields, error, h('div', { class: 'actions' }, buttons))
  return form
}
