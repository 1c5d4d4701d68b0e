// A paged table with a search by prefix, as users, roles, bans and files have it.
import { readForm, searchForm, textField } from '../lib/form.js'
import { pagedPanel } from '../lib/panel.js'
import { table } from '../lib/table.js'

const PAGE_ROWS = 50

// `load(parameters, signal)` returns a page whose rows are in `field`.
export function prefixList ({ query, signal }, { label, moreFields = [], load, field, columns, empty }) {
  const form =
    searchForm(signal, [textField(label, 'prefix', { type: 'search', value: query.prefix }), moreFields], () => panel.restart())
  const panel = pagedPanel({
    signal,
    load: (cursor, attempt) => load({ ...readForm(form), cursor, limit: PAGE_ROWS }, attempt),
    render: (page) => table(columns, page[field], { empty: form.elements.prefix.value ? 'Nothing matches.' : empty })
  })
  return {
    elements: [form, panel.element],
    // Wraps an action that resolves to true if it has changed the list.
    thenRefresh: (act) => async () => { if (await act()) panel.refresh() }
  }
}
