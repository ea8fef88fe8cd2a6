// A web page shows a device's readings, which it receives by MQTT over WebSocket. Open the printed address, and stop with Ctrl-C.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import mqtt from 'mqtt';
import { start } from 'robustmq';

const broker = await start();

const device = await mqtt.connectAsync(broker.addresses.mqtt);
setInterval(() => device.publish('sensors/kitchen', (20 + Math.random()).toFixed(1), { retain: true }), 1000);

const library = readFileSync(new URL(import.meta.resolve('mqtt/dist/mqtt.min')));
const page = `<!doctype html>
<title>Kitchen</title>
<p>The temperature in the kitchen is <output>unknown</output>.</p>
<script src="/mqtt.js"></script>
<script>
  const client = mqtt.connect('${broker.addresses.webSocket}');
  client.subscribe('sensors/kitchen');
  client.on('message', (topic, payload) => {
    document.querySelector('output').textContent = payload + ' °C';
  });
</script>`;

const server = createServer((request, response) => {
  const [type, body] = request.url === '/mqtt.js' ? ['text/javascript', library] : ['text/html', page];
  response.writeHead(200, { 'Content-Type': `${type}; charset=utf-8` }).end(body);
});
server.listen(0, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${server.address().port}/`));
