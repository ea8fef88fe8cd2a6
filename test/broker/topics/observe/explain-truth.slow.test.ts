import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { MESSAGE_EXPLAIN } from '../../../../src/admin/questions/message-explain.js';
import { EXPLAIN } from '../../../../src/admin/questions/mqtt-explain.js';
import { PUBLISH_BATCH, type Published } from '../../../../src/admin/questions/mqtt-messages.js';
import { SESSION_SHOW, SESSIONS } from '../../../../src/admin/questions/mqtt-sessions.js';
import type { Question } from '../../../../src/admin/questions/question.js';
import { matchesFilter } from '../../../../src/base/filter-match.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { RawClient } from '../../../clients/raw-client.js';
import { said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { eventually } from '../../../resilience/deadline.js';
import { TEST_SEED } from '../../../seed.js';

/* Random histories of persistent sessions. What `explain` says at their end is compared with what the clients had, and then get. */

const HISTORIES = Number(process.env.HISTORIES ?? 2);
const STEPS = 70;
const DEVICES = 6;
const QUEUE_MAX = 12;
const TOPICS = ['a/1', 'a/2', 'b/1', 'b/2'];
const FILTERS = ['a/#', 'b/+', '+/1', 'b/2'];

async function ask<A extends object, R extends object>(broker: BrokerProcess, question: Question<A, R>, fields: object): Promise<R> {
  return question.answers.parse(await broker.ask({ verb: 'ask', question: question.name, ask: fields }));
}

/** The control socket takes few connections at a time. */
async function inTurn<Item, Result>(items: readonly Item[], map: (item: Item) => Promise<Result>): Promise<Result[]> {
  const results: Result[] = [];
  for (const item of items) results.push(await map(item));
  return results;
}

class Device {
  isStuck = false;
  readonly filters = new Set<string>();
  readonly received = new Set<string>();
  readonly acknowledged = new Set<string>();
  client: RawClient | null = null;
  readonly id: string;

  constructor(id: string) {
    this.id = id;
  }

  async connect(context: TestContext, broker: BrokerProcess, acknowledges: boolean): Promise<void> {
    const client = await RawClient.open(context, broker.url);
    client.onPacket = (packet) => {
      if (packet.cmd !== 'publish') return;
      this.received.add(String(packet.payload));
      if (!acknowledges) return;
      this.acknowledged.add(String(packet.payload));
      client.say({ cmd: 'puback', messageId: packet.messageId ?? 0 });
    };
    const properties = { sessionExpiryInterval: 3600, receiveMaximum: acknowledges ? 100 : 2 };
    client.say({ cmd: 'connect', clientId: this.id, protocolVersion: 5, clean: false, keepalive: 0, properties });
    await client.hear('connack');
    this.client = client;
    this.isStuck = !acknowledges;
  }

  /** Waits until the broker has read all that the client has sent, and has sent all that waits for it. */
  async settle(broker: BrokerProcess): Promise<void> {
    for (let seen = -1; this.client !== null && seen < this.client.publishes.length;) {
      const { client } = this;
      seen = client.publishes.length;
      await eventually('the session has caught up', async () => {
        const { session } = await ask(broker, SESSION_SHOW, { clientId: this.id });
        return (this.isStuck && session.inFlight === 2) || session.cursors.every(({ isLive }) => isLive);
      });
      const pings = client.count('pingresp');
      client.say({ cmd: 'pingreq' });
      await client.until(() => client.count('pingresp') > pings, 'PINGRESP');
    }
  }

  async leave(broker: BrokerProcess): Promise<void> {
    await this.settle(broker);
    this.client?.say({ cmd: 'disconnect' });
    await this.client?.closed();
    this.client = null;
    await eventually('it is offline', async () => (await ask(broker, SESSIONS, { match: this.id, state: 'offline' })).total === 1);
  }
}

async function play(context: TestContext, broker: BrokerProcess, seed: number, states: Set<string>): Promise<void> {
  const random = new SeededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[random.nextU32() % items.length];
  const devices = Array.from({ length: DEVICES }, (_, at) => new Device(`s${seed}-${at}`));
  const messages: { name: string; topic: string; place: Published['place'] }[] = [];
  const publish = async (topics: readonly string[]): Promise<string[]> => {
    const sent = topics.map((topic, at) => ({ topic: `${seed}/${topic}`, payload: `${seed}-${messages.length + at}` }));
    const { results } = await ask(broker, PUBLISH_BATCH, { messages: sent });
    messages.push(...results.map(({ topic, place }, at) => ({ name: sent[at].payload, topic, place })));
    return sent.map(({ payload }) => payload);
  };
  const subscribe = async (device: Device): Promise<void> => {
    const filter = `${seed}/${pick(FILTERS)}`;
    await sleep(2); // A message and a subscription of the same millisecond have no known order.
    await device.client?.subscribe(filter, 1);
    const suback = device.client?.packets.findLast((packet) => packet.cmd === 'suback');
    if (suback?.granted[0] === 1) device.filters.add(filter);
    await sleep(2);
  };
  for (const device of devices) {
    await device.connect(context, broker, true);
    await subscribe(device);
  }
  for (let step = 0; step < STEPS; step += 1) {
    const device = pick(devices);
    const kind = random.nextU32() % 20;
    if (kind < 10) await publish(Array.from({ length: 1 + (random.nextU32() % 3) }, () => pick(TOPICS)));
    else if (kind === 10 && device === devices[0])
      await said(
        broker,
        'acl',
        'add',
        `r${seed}-${step}`,
        'deny',
        `${seed}/${pick(TOPICS)}`,
        '--client',
        device.id,
        '--action',
        'subscribe',
        '--allow-rest',
      );
    else if (device.client === null && kind < 15) await device.connect(context, broker, kind < 13);
    else if (device.client !== null && kind < 13) await subscribe(device);
    else if (device.client !== null) await device.leave(broker);
  }
  await said(
    broker,
    'acl',
    'add',
    `r${seed}`,
    'deny',
    `${seed}/${pick(TOPICS)}`,
    '--client',
    devices[1].id,
    '--action',
    'subscribe',
    '--allow-rest',
  );
  if (seed % 2 === 0) {
    for (const device of devices) if (device.client !== null) await device.leave(broker);
    await broker.stop();
    await broker.start();
  }
  const probes = await publish(TOPICS);
  for (const device of devices) await device.settle(broker);

  const explained = await inTurn(messages, ({ place }) => ask(broker, MESSAGE_EXPLAIN, { ...place }));
  const verdicts = await inTurn(devices, ({ id }) =>
    inTurn(TOPICS, (topic) => ask(broker, EXPLAIN, { clientId: id, topic: `${seed}/${topic}` })),
  );
  for (const [at, device] of devices.entries()) {
    const [had, acknowledged] = [new Set(device.received), new Set(device.acknowledged)];
    const { session } = await ask(broker, SESSION_SHOW, { clientId: device.id });
    if (device.client !== null) await device.leave(broker);
    device.received.clear();
    await device.connect(context, broker, true);
    await device.settle(broker);
    let missed = 0;
    for (const [index, { name, topic }] of messages.entries()) {
      const { state = 'absent', why = '' } = explained[index].items.find(({ clientId }) => clientId === device.id) ?? {};
      const comes = device.received.has(name);
      const story = `seed ${seed}: ${device.id} and ${name} on ${topic}: ${state} (${why})`;
      states.add(why.includes('will be dropped') ? 'over-limit' : state);
      if (state === 'acknowledged') assert.ok(acknowledged.has(name) && !comes, story);
      else if (state === 'unknown') assert.ok(session.drops > 0, story);
      else if (state === 'sent') assert.ok(had.has(name) && !acknowledged.has(name), story);
      else if (state !== 'waiting') assert.ok(!comes && !acknowledged.has(name), story);
      else if (!why.includes('may be dropped')) assert.equal(comes, why === '', story);
      if (state === 'waiting' && !comes) missed += 1;
    }
    if (at > 1) assert.equal(session.excess?.messages ?? 0, missed, `seed ${seed}: the excess of ${device.id}`);
    for (const [index, { verdict, sentences }] of verdicts[at].entries()) {
      const arrives = had.has(probes[index]) || device.received.has(probes[index]);
      const story = `seed ${seed}: ${device.id} on ${TOPICS[index]}: ${sentences}`;
      if (session.excess === undefined || verdict === 'no') assert.equal(arrives, verdict !== 'no', story);
      if (at > 1)
        assert.equal(
          verdict !== 'no',
          [...device.filters].some((filter) => matchesFilter(filter, `${seed}/${TOPICS[index]}`)),
          story,
        );
    }
    await device.leave(broker);
  }
}

for (const [how, more] of [
  ['in memory', []],
  ['asleep', ['mqtt.sleep_after=0']],
  ['asleep, whose full queues drop the newest', ['mqtt.sleep_after=0', 'mqtt.queue_overflow=drop-newest']],
] as const)
  test(`explain: it says what connected sessions, and offline ones ${how}, then really get`, async (context) => {
    const broker = await BrokerProcess.start(context, `mqtt.queue_messages_max=${QUEUE_MAX}`, ...more);
    const states = new Set<string>();
    for (let history = 0; history < HISTORIES; history += 1) await play(context, broker, TEST_SEED + history, states);
    context.diagnostic([...states].sort().join(', '));
    assert.ok(states.has('acknowledged') && states.has('waiting'), 'the histories have both');
    assert.deepEqual(broker.alarms(), [], broker.tail());
  });
