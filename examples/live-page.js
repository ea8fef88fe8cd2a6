// A customer's page shows the latest values of that customer's devices, and of no others. It signs in to the broker with a short-lived token.
// Open the printed address. Press Enter to restart the broker, and Ctrl-C to stop. The optional argument is a token's lifetime in seconds.
import { createHmac, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import mqtt from 'mqtt';
import { start } from 'robustmq';

const TOKEN_SECONDS = Number(process.argv[2] ?? 300);
const CUSTOMERS = ['acme', 'globex'];
const secret = randomBytes(32).toString('hex');

/** Signs a JSON Web Token. Its claim `acl` has all that the client may do. */
function tokenFor(user, acl, seconds) {
  const encode = (part) => Buffer.from(JSON.stringify(part)).toString('base64url');
  const signed = `${encode({ alg: 'HS256' })}.${encode({ sub: user, aud: 'robustmq', exp: Math.ceil(Date.now() / 1000) + seconds, acl })}`;
  return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}

const settings = {
  data_path: mkdtempSync(join(tmpdir(), 'live-page-')),
  auth: {
    chain: ['tokens'],
    // With rules_claim, a token that lacks the claim gets no rights.
    sources: [{ name: 'tokens', type: 'jwt', algorithms: ['HS256'], secret, audience: 'robustmq', rules_claim: 'acl' }],
  },
};
let broker = await start({ settings });
const { addresses } = broker;

// The broker stores messages of QoS 1, so it knows the last value of each topic without the retain flag.
for (const customer of CUSTOMERS) {
  const topic = `c/${customer}/boiler`;
  const device = await mqtt.connectAsync(addresses.mqtt, {
    username: `${customer}-boiler`,
    password: tokenFor(`${customer}-boiler`, { pub: [`${topic}/#`] }, 86_400),
  });
  device.on('error', () => {}); // It reconnects by itself.
  await device.publishAsync(`${topic}/firmware`, '1.4.2', { qos: 1 });
  setInterval(() => device.publish(`${topic}/celsius`, (60 + Math.random()).toFixed(3), { qos: 1 }), 1000);
}

const files = {
  '/': ['text/html', readFileSync(new URL('live-page.html', import.meta.url))],
  '/mqtt.js': ['text/javascript', readFileSync(new URL(import.meta.resolve('mqtt/dist/mqtt.min')))],
};

function answer(url) {
  if (url.pathname !== '/token') return files[url.pathname];
  // A real application takes the customer from its own sign-in, never from the request's URL.
  const customer = url.searchParams.get('customer');
  if (!CUSTOMERS.includes(customer)) return undefined;
  const username = `${customer}-viewer`;
  const token = tokenFor(username, { sub: [`c/${customer}/#`] }, TOKEN_SECONDS);
  return ['application/json', JSON.stringify({ url: addresses.webSocket, customer, username, token })];
}

const server = createServer((request, response) => {
  const [type, body] = answer(new URL(request.url, 'http://localhost')) ?? [];
  if (type === undefined) response.writeHead(404).end();
  else response.writeHead(200, { 'Content-Type': `${type}; charset=utf-8`, 'Cache-Control': 'no-store' }).end(body);
});
server.listen(0, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${server.address().port}/?customer=acme`));

process.once('SIGINT', async () => {
  await broker.stop();
  rmSync(settings.data_path, { recursive: true });
  process.exit();
});

const ports = { 'mqtt.tcp.port': Number(new URL(addresses.mqtt).port), 'mqtt.ws.port': Number(new URL(addresses.webSocket).port) };
for await (const _ of createInterface(process.stdin)) {
  await broker.stop();
  broker = await start({ settings: { ...settings, ...ports } });
  console.log('The broker has restarted');
}
