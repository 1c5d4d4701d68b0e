// An MQTT.js member of a work queue, for streams_test.py.
//
//   node mqttjs_worker.js PORT SUBSCRIPTION
//
// A payload is a JSON list of the PUBACK reason code for each attempt. Prints the topic and attempt of each delivery.
'use strict'

const mqtt = require('mqtt')

const [port, subscription] = process.argv.slice(2)
mqtt.connect(`mqtt://127.0.0.1:${port}`, {
  protocolVersion: 5,
  customHandleAcks (topic, payload, packet, acknowledge) {
    const attempt = packet.properties.userProperties['ternmq-attempt']
    console.log(topic, attempt)
    acknowledge(JSON.parse(payload)[attempt - 1])
  }
}).subscribe(subscription, { qos: 1 })
