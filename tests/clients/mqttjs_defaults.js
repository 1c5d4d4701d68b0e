// What users send with MQTT.js on MQTT 5.0 and a broker without configuration; run by defaults_test.py:
//
//   node mqttjs_defaults.js PUBLISHER_PORT SUBSCRIBER_PORT
//
// Ends with 0 and the line "ok", or with 1 and what went wrong.
'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const mqtt = require('mqtt')

const [publisherPort, subscriberPort] = process.argv.slice(2).map(Number)
const prefix = `defaults-${publisherPort}-${subscriberPort}`

function fail (error) {
  console.error(error)
  process.exit(1)
}

async function connect (port, name, durable) {
  const client = mqtt.connect({
    host: '127.0.0.1',
    port,
    protocolVersion: 5,
    clientId: `${prefix}-${name}`,
    reconnectPeriod: 0,
    ...(durable ? { clean: false, properties: { sessionExpiryInterval: 600 } } : {})
  })
  client.received = []
  client.on('message', (topic, payload, packet) => client.received.push(packet))
  client.on('error', fail)
  client.on('close', () => client.disconnecting || fail(`the broker disconnected ${name}`))
  await once(client, 'connect')
  return client
}

async function take (client, count) {
  while (client.received.length < count) await once(client, 'message')
  return client.received.splice(0, count)
}

async function subscribe (name, durable, filter) {
  const client = await connect(subscriberPort, name, durable)
  await client.subscribeAsync(`${prefix}/${filter}`, { qos: 2 })
  return client
}

async function sendLargeMessages () {
  const userProperties = Object.fromEntries(Array.from({ length: 100 }, (_, number) => [`key${number}`, String(number)]))
  // In the order of their topics, in which retained messages come.
  const messages = [
    { topic: 'camera', payload: Buffer.alloc(6_000_000, 'snapshot') },
    { topic: 'devices', payload: Buffer.alloc(1_200_000, '{"ieee_address":"0x00"},') },
    { topic: 'door', payload: Buffer.alloc(3_000_000, 'another') },
    { topic: 'traced', payload: Buffer.from('x'), properties: { userProperties } }
  ]
  const expectAll = async (client) => {
    for (const [index, packet] of (await take(client, messages.length)).entries()) {
      assert.ok(packet.payload.equals(messages[index].payload), packet.topic)
      assert.deepEqual({ ...packet.properties?.userProperties }, messages[index].properties?.userProperties ?? {})
    }
    await client.endAsync()
  }
  const live = [await subscribe('live', false, 'large/#'), await subscribe('live-durable', true, 'large/#')]
  await (await subscribe('away', true, 'large/#')).endAsync()
  const publisher = await connect(publisherPort, 'camera', false)
  for (const { topic, payload, properties } of messages) {
    await publisher.publishAsync(`${prefix}/large/${topic}`, payload, { qos: 1, retain: true, properties })
  }
  await publisher.endAsync()
  for (const client of live) await expectAll(client)
  await expectAll(await connect(subscriberPort, 'away', true))
  await expectAll(await subscribe('late', false, 'large/#'))
  await expectAll(await subscribe('late-durable', true, 'large/#'))
}

// MQTT.js ignores the broker's Receive Maximum.
async function sendBursts () {
  const numbers = Array.from({ length: 1000 }, (_, number) => String(number))
  const subscribers = [await subscribe('burst', false, 'burst'), await subscribe('burst-durable', true, 'burst')]
  for (const [qos, durable] of [[1, false], [2, false], [2, true]]) {
    const publisher = await connect(publisherPort, `burst-${qos}-${durable}`, durable)
    await Promise.all(numbers.map((number) => publisher.publishAsync(`${prefix}/burst`, number, { qos })))
    await publisher.endAsync()
    for (const client of subscribers) {
      assert.deepEqual((await take(client, numbers.length)).map((packet) => packet.payload.toString()), numbers)
    }
  }
  for (const client of subscribers) await client.endAsync()
}

sendLargeMessages().then(sendBursts).then(() => console.log('ok'), fail)
