// MQTT.js as mosquitto_pub -l and mosquitto_sub -c, for failover_test.py. Reconnecting and sending again are
// left to the library.
//
//   node mqttjs_lines.js pub|sub PORT PROTOCOL_VERSION QOS CLIENT_ID TOPIC [ws]
//
// pub publishes each line of its input, sub prints each message as a line.
'use strict'

const readline = require('node:readline')
const mqtt = require('mqtt')

const [role, port, version, level, clientId, topic, protocol = 'mqtt'] = process.argv.slice(2)
const qos = Number(level)
const client = mqtt.connect({
  protocol,
  ...protocol === 'ws' && { path: '/mqtt' },
  host: '127.0.0.1',
  port: Number(port),
  protocolVersion: Number(version),
  clientId,
  clean: false,
  properties: { sessionExpiryInterval: 600 },
  reconnectPeriod: 100,
  resubscribe: false // the session has it, or the test fails
})
client.on('error', (error) => console.error(error.message))
client.once('connect', () => {
  if (role === 'sub') client.subscribe(topic, { qos })
  else readline.createInterface(process.stdin).on('line', (line) => client.publish(topic, line, { qos }))
})
client.on('message', (_topic, payload) => console.log(payload.toString()))
