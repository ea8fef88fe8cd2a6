import assert from 'node:assert/strict';
import mqtt, { type MqttClient } from 'mqtt';
import { OPERATOR_ADD, OPERATOR_LIST, TOKEN_ADD, TOKEN_LIST } from '../../../src/admin/questions/operators.js';
import { NodeClient } from '../../../src/launcher/ctl/node-client.js';
import { eventually } from '../../resilience/deadline.js';

/*
  What the archives of all formats have: a session that waits for messages, one of them long, and a retained message. Since format 5 there are an
  operator and a token, too.
*/

const SESSION = 'asleep';
const SMALL = 40;
/** A commit with it goes another way to the disk than short ones, since format 3. */
const LONG_BYTES = 400_000;
const RETAINED = 'plant/state';

function payloads(): string[] {
  const all = Array.from({ length: SMALL }, (_, i) => `message ${i + 1}`);
  all.splice(SMALL / 2, 0, 'x'.repeat(LONG_BYTES));
  return all;
}

const OPERATOR = { name: 'ann', role: 'admin', tenant: null, comment: 'on call' } as const;
const TOKEN = { name: 'grafana', role: 'viewer', tenant: 'default', comment: '', endsAtMs: 0 } as const;

function connect(url: string, clientId: string, clean: boolean): Promise<MqttClient> {
  return mqtt.connectAsync(url, { clientId, clean, reconnectPeriod: 0, protocolVersion: 4 });
}

export async function fill(url: string): Promise<void> {
  const session = await connect(url, SESSION, false);
  await session.subscribeAsync('plant/line/#', { qos: 1 });
  await session.endAsync();
  const publisher = await connect(url, 'publisher', true);
  await publisher.publishAsync(RETAINED, 'running', { qos: 1, retain: true });
  for (const [i, payload] of payloads().entries())
    await publisher.publishAsync(`plant/line/${i % 3}`, payload, { qos: i % 2 === 0 ? 1 : 2 });
  await publisher.endAsync();
}

/** @throws Error if something is not as it was stored. */
export async function expectContent(url: string): Promise<void> {
  const got: string[] = [];
  const session = mqtt.connect(url, { clientId: SESSION, clean: false, reconnectPeriod: 0, protocolVersion: 4 });
  session.on('message', (_topic, payload) => got.push(payload.toString()));
  const wanted = payloads();
  await eventually('the session has its messages', () => got.length >= wanted.length);
  assert.deepEqual(
    got.map((payload) => payload.slice(0, 20)),
    wanted.map((payload) => payload.slice(0, 20)),
  );
  assert.equal(got[SMALL / 2].length, LONG_BYTES);
  got.length = 0;
  await session.subscribeAsync(RETAINED, { qos: 1 });
  await eventually('the retained message is there', () => got.length === 1);
  assert.deepEqual(got, ['running']);
  await session.endAsync();
}

/** @param dataPath of a broker that runs. */
export async function fillAccounts(dataPath: string): Promise<void> {
  const node = new NodeClient(dataPath);
  await node.put(OPERATOR_ADD, { ...OPERATOR, password: 'correct horse' });
  await node.put(TOKEN_ADD, TOKEN);
}

/** @throws Error if they are not as they were stored. */
export async function expectAccounts(dataPath: string): Promise<void> {
  const node = new NodeClient(dataPath);
  const page = { after: '', limit: 10 };
  const operators = (await node.put(OPERATOR_LIST, page)).items.map(({ revision: _, ...operator }) => operator);
  const tokens = (await node.put(TOKEN_LIST, page)).items.map(({ revision: _, ...token }) => token);
  assert.deepEqual([operators, tokens], [[OPERATOR], [TOKEN]]);
}
