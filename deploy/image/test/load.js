/* Clients of all protocols, outside the containers and through the published ports. */

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Program, WORK } from './programs.js';

/** @typedef {import('node:test').TestContext} TestContext */

const NODE = [process.execPath, fileURLToPath(new URL('client.js', import.meta.url))];
const JAVA = ['java', '-XX:TieredStopAtLevel=1', `-Duser.home=${WORK}`, '-cp', `${WORK}/java:${WORK}/java/*`, 'RemotingClient'];
const PROTOCOLS = [
  { name: 'mqtt', command: NODE, port: 1883, refusal: /Not authorized|Bad User Name/ },
  { name: 'kafka', command: NODE, port: 9092, refusal: /Closed connection|SASL/ },
  { name: 'amqp', command: NODE, port: 5672, refusal: /ACCESS.REFUSED/ },
  { name: 'rocketmq-grpc', command: NODE, port: 8081, refusal: /Unauthorized|Forbidden/ },
  { name: 'rocketmq-remoting', command: JAVA, port: 9876, refusal: /needs an access key/ },
];
/** The topics that the clients expect to exist. */
export const STREAMS = ['kafka', 'rocketmq-grpc', 'rocketmq-remoting'];
const MESSAGES_MIN = 100;

/** @param {TestContext} context @param {string} role @param {string} password @param {number} portOffset @returns {Program[]} */
function startClients(context, role, password, portOffset) {
  const options = { env: { PATH: process.env.PATH, HOME: WORK, IMAGE_WORK: WORK } };
  const clients = PROTOCOLS.map(
    ({ name, command, port }) => new Program([...command, name, role, `${port + portOffset}`, password], options),
  );
  context.after(() => Promise.all(clients.map((client) => client.kill())));
  return clients;
}

/** @param {Program} client @returns {string[]} */
function messagesOf(client) {
  return client.out.match(/^message-[\d-]+\n/gm) ?? [];
}

/** @param {TestContext} context */
export async function expectAnonymousRefused(context) {
  for (const [index, client] of startClients(context, 'produce', '', 0).entries()) {
    await client.until('it is refused', () => client.hasEnded || messagesOf(client).length > 0);
    assert.deepEqual(messagesOf(client), []);
    assert.match(client.err, PROTOCOLS[index].refusal);
  }
}

/**
 * Stops the containers while all protocols publish.
 * @param {TestContext} context @param {import('./container.js').Container[]} containers @param {string} password @param {number} portOffset
 * @returns {Promise<string[][]>} the acknowledged messages of each protocol.
 */
export async function stopUnderLoad(context, containers, password, portOffset = 0) {
  const producers = startClients(context, 'produce', password, portOffset);
  for (const producer of producers) await producer.until('it has published', () => messagesOf(producer).length >= MESSAGES_MIN);
  for (const producer of producers) assert.ok(!producer.hasEnded, producer.report);
  const durationsMs = await Promise.all(containers.map((container) => container.stop()));
  await Promise.all(producers.map((producer) => producer.kill()));
  const acknowledged = producers.map(messagesOf);
  const counts = PROTOCOLS.map(({ name }, index) => `${name} ${acknowledged[index].length}`);
  context.diagnostic(`stopped in ${durationsMs.join(', ')} ms; acknowledged: ${counts.join(', ')}`);
  return acknowledged;
}

/** @param {TestContext} context @param {string[][]} acknowledged @param {string} password @param {number} portOffset */
export async function expectMessages(context, acknowledged, password, portOffset = 0) {
  for (const [index, consumer] of startClients(context, 'consume', password, portOffset).entries()) {
    await consumer.until(`it has all ${acknowledged[index].length} acknowledged messages`, () => {
      const received = new Set(messagesOf(consumer));
      return acknowledged[index].every((body) => received.has(body));
    });
    await consumer.kill();
  }
}
