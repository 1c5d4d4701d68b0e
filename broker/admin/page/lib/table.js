// Tables. On a phone each row becomes a block whose cells carry their column's title.
import { h } from './dom.js'
import { button, emptyState, figure } from './widgets.js'

function headerCell (column, sorting) {
  const sorted = column.sort && sorting.by === column.sort
  const order = column.numeric ? 'descending' : 'ascending'
  return h('th', { scope: 'col', class: column.numeric && 'numeric', 'aria-sort': sorted && order },
    column.sort ? button(column.title, () => sorting.onSort(column.sort)) : column.title)
}

// A column is { title, cell(row), numeric, wide, sort }; one without a title holds buttons, and a `wide` one has a line
// of its own on a phone. `sorting` is { by, onSort(sort) }.
export function table (columns, rows, { empty, sorting } = {}) {
  if (rows.length === 0) return emptyState(empty)
  const cell = (column, row) => h('td',
    { class: column.title ? column.numeric && 'numeric' : 'row-actions', 'data-title': column.title, 'data-wide': column.wide },
    figure(column.cell(row)))
  return h('div', { class: 'table' }, h('table', {},
    h('thead', {}, h('tr', {}, columns.map((column) => headerCell(column, sorting)))),
    h('tbody', {}, rows.map((row) => h('tr', {}, columns.map((column) => cell(column, row)))))))
}
