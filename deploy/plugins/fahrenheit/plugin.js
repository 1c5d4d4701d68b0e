// Converts readings on sensors/NAME/fahrenheit to sensors/NAME/celsius. Usage: node plugin.js [ADDRESS]
const path = require('node:path');
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');

const PAYLOAD_FORMAT_INVALID = 0x99;

function convert({ message }) {
  const topic = message.topic.replace(/fahrenheit$/, 'celsius');
  // An empty payload deletes a retained message, so it has to reach the new topic too.
  if (message.payload.length === 0) return { action: 'REPLACE', message: { ...message, topic } };
  const text = message.payload.toString().trim();
  if (!/^[-+]?\d{1,9}(\.\d+)?$/.test(text)) return { action: 'REFUSE', reasonCode: PAYLOAD_FORMAT_INVALID };
  const celsius = Math.round((Number(text) - 32) * 50 / 9) / 10;
  return { action: 'REPLACE', message: { ...message, topic, payload: Buffer.from(celsius.toFixed(1)) } };
}

const definition = loader.loadSync(path.join(__dirname, '../../../proto/ternmq/hook/v1/hook.proto'), { defaults: true });
// The default of 4 MiB is less than the largest message that the broker accepts.
const server = new grpc.Server({ 'grpc.max_receive_message_length': -1 });
server.addService(definition['ternmq.hook.v1.Hook'], {
  Intercept: (call, respond) => respond(null, { outcomes: call.request.publishes.map(convert) }),
});

const address = process.argv[2] ?? '127.0.0.1:50051';
server.bindAsync(address, grpc.ServerCredentials.createInsecure(), (error) => {
  if (error) throw error;
  console.log(`listening on ${address}`);
});
