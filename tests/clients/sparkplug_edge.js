// An edge node with one device. Arguments: the ports of the brokers. Each birth carries its number.
'use strict';

const sparkplug = require('sparkplug-client');

const servers = process.argv.slice(2).map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const client = sparkplug.newClient({
  serverUrl: `mqtt://127.0.0.1:${servers[0].port}`,
  username: 'edge',
  password: 'edge',
  groupId: 'plant',
  edgeNode: 'edge',
  clientId: 'edge',
  version: 'spBv1.0',
  mqttOptions: { servers }
});
let births = 0;
const makePayload = () => ({ timestamp: Date.now(), metrics: [{ name: 'run', type: 'String', value: `birth-${births}` }] });

client.on('error', (error) => console.error(error.message));
client.on('birth', () => {
  births += 1;
  client.publishNodeBirth(makePayload());
  client.publishDeviceBirth('pump', makePayload());
  client.publishDeviceData('pump', makePayload());
  console.log(`birth-${births}`);
});
