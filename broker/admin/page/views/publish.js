// Publishes a message, from its own page or from a dialog.
import { canWrite, getTenant, post } from '../lib/api.js'
import { confirmAction, openDialog, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { checkbox, fieldRow, selectField, submitForm, textArea, textField } from '../lib/form.js'
import { encodeBase64, parseHex } from '../lib/payload.js'
import { actionButton, card, name, notice, pageHeader } from '../lib/widgets.js'

function publishFields (topic) {
  return [
    textField('Topic', 'topic', { value: topic, required: true, placeholder: 'plant/7/command' }),
    textArea('Payload', 'payload', { rows: 6 }),
    fieldRow(
      selectField('Format', 'format', [['text', 'Text'], ['json', 'JSON'], ['hex', 'Hex']]),
      selectField('QoS', 'qos', [['0', '0, at most once'], ['1', '1, at least once'], ['2', '2, exactly once']], '1'),
      checkbox('Retain', 'retain')),
    h('details', {}, h('summary', {}, 'MQTT 5.0 properties'), h('div', { class: 'stack' },
      fieldRow(
        textField('Content type', 'content_type'),
        textField('Message expiry, in seconds', 'expiry', { type: 'number', min: 0, max: 4294967295, placeholder: 'never' })),
      fieldRow(textField('Response topic', 'response_topic'), textField('Correlation data', 'correlation_data')),
      textArea('User properties', 'user_properties', { rows: 2, hint: 'One per line: name=value' })))
  ]
}

function parseUserProperty (line) {
  const at = line.indexOf('=')
  if (at < 0) throw new Error(`"${line}" is not a user property: expected name=value.`)
  return { name: line.slice(0, at), value: line.slice(at + 1) }
}

function encodePayload ({ format, payload }) {
  if (format === 'hex') return parseHex(payload)
  if (format === 'json') {
    try {
      JSON.parse(payload)
    } catch (error) {
      throw new Error(`The payload is not valid JSON: ${error.message}`)
    }
  }
  return new TextEncoder().encode(payload)
}

// False if the user cancelled.
async function publish (values) {
  const request = {
    topic: values.topic,
    payload: encodeBase64(encodePayload(values)),
    qos: Number(values.qos),
    retain: 'retain' in values,
    message_expiry_s: values.expiry ? Number(values.expiry) : undefined,
    content_type: values.content_type,
    response_topic: values.response_topic,
    correlation_data: encodeBase64(new TextEncoder().encode(values.correlation_data)),
    user_properties: values.user_properties.split('\n').filter(Boolean).map(parseUserProperty)
  }
  async function run () {
    const { matched } = await post('/publish', request)
    showToast(matched ? 'Published.' : 'Published. No subscription matched.')
  }
  if (!request.retain || request.payload) return run()
  return confirmAction({
    title: 'Delete the retained message?',
    text: ['An empty payload with Retain deletes the retained message of ', name(request.topic), '.'],
    action: 'Publish and delete',
    run
  })
}

export const openPublishDialog = (topic) =>
  openDialog({ title: 'Publish', content: publishFields(topic), action: 'Publish', submit: publish })

export function showPublish ({ query }) {
  // Choosing a tenant shows the view again, and keeps what was typed.
  const shown = document.getElementById('publish')
  const key = JSON.stringify([query.topic, canWrite()])
  const form = shown?.dataset.key === key && shown.dataset.tenant !== getTenant()
    ? shown
    : submitForm(publishFields(query.topic), actionButton('Publish', undefined, { type: 'submit', class: 'primary' }), publish)
  form.id = 'publish'
  Object.assign(form.dataset, { key, tenant: getTenant() })
  return [
    pageHeader('Publish'),
    !canWrite() && notice('plain', 'Publishing requires a token with the write role.'),
    h('div', { class: 'narrow' }, card('', form))
  ]
}
