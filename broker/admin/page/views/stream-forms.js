// The dialogs that create a stream or queue, and those that retry or delete dead letters.
import { post } from '../lib/api.js'
import { openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { fieldRow, textArea, textField } from '../lib/form.js'
import { formatCount, pluralize } from '../lib/format.js'
import { reasonText } from '../lib/widgets.js'

const omitEmpty = (values) => Object.fromEntries(Object.entries(values).filter(([, value]) => value !== ''))
const partitionsField = () => textField('Partitions', 'partitions', { type: 'number', min: 1, placeholder: '1' })
const sizeField = () => textField('Size limit', 'max_bytes', { placeholder: 'up to 1GiB' })

const addDefinition = (noun, fields, convert) => openDialog({
  title: `Add a ${noun}`,
  content: [
    textField('Name', 'name', { required: true, hint: 'Up to 64 letters, digits, dots, underscores or hyphens.' }), fields],
  action: `Add ${noun}`,
  async submit (values) {
    const { warnings } = await post(`/${noun}s`, convert(omitEmpty(values)))
    showToast(`The ${noun} was added.`, warnings.map((warning) => ` Warning: ${reasonText(warning)}.`))
  }
})

export const addStream = () => addDefinition('stream', [
  textArea('Topic filters', 'filters', { required: true, rows: 2, hint: 'One on each line.' }),
  fieldRow(partitionsField(), sizeField(), textField('Maximum age', 'max_age', { placeholder: '7d' }))
], (values) => ({ ...values, filters: values.filters.split('\n').filter(Boolean) }))

export const addQueue = () => addDefinition('queue', [
  textField('Topic filter', 'filter', { required: true }),
  fieldRow(partitionsField(), sizeField(), textField('Acknowledgement timeout', 'ack_timeout', { placeholder: '30s' }))
], (values) => values)

function describeResult ({ retried, discarded, expired, remaining, full }) {
  return [
    discarded === undefined ? `Retrying ${pluralize(retried, 'message')}.` : `Deleted ${pluralize(discarded, 'dead letter')}.`,
    expired > 0 && ` Left out ${pluralize(expired, 'expired message')}.`,
    full && ' There is no room for more.',
    remaining > 0 && ` Repeat this ${full ? 'later ' : ''}for up to ${formatCount(remaining)} more.`
  ]
}

// Returns the two actions for showItem(). `makeUrl(action)` is a path of the queue or sink.
export function listDeadLetterActions (makeUrl, consumer, { reasonHint, retryText }) {
  const makeAction = (action, route, text) => [`${action} dead letters`, () => openDialog({
    title: `${action} dead letters`,
    content: [
      h('p', {}, text),
      textField('Topic filter', 'filter'),
      textField('Reason', 'reason', { hint: reasonHint }),
      textField('Offsets', 'offsets', { hint: 'As in the list of dead letters, such as 0:17,0:20.' })
    ],
    action,
    danger: true,
    submit: async ({ offsets, ...values }) =>
      showToast(describeResult(await post(makeUrl(route), omitEmpty({ ...values, offsets: offsets.replaceAll(' ', '') }))))
  }), { disabled: Number(consumer.dead_letters) === 0 }]
  return [
    makeAction('Retry', 'retry', [retryText, ' Leave the fields empty to retry all of them.']),
    makeAction('Delete', 'discard', 'Those that match every field that you fill in are deleted. This cannot be undone.')
  ]
}
