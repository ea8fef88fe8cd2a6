import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BEHIND_MS_MAX } from '../../../../src/broker/topics/pushes/live-pushes.js';
import { MqttLink } from '../../../simulation/broker/clients/mqtt-link.js';
import { NEVER } from '../../../simulation/broker/history.js';
import { GROUPS } from '../../../simulation/broker/modes/modes.js';
import type { Manner, MqttProfile, Plan, Step } from '../../../simulation/broker/plan.js';
import { Actor, Scheduler } from '../../../simulation/broker/scheduler.js';
import { World } from '../../../simulation/broker/world.js';

/* Clean subscribers on all three shards of the simulated broker, which lets a fault strike at an exact time. */

const SHARDS = [0, 1, 2];
const LISTENERS = 9;
const TOPICS = ['t/0', 't/1', 't/2', 't/3', 't/4', 't/5'];
const WRITERS = ['writer-0', 'writer-1', 'writer-2', 'writer-3'];
const WRITER: MqttProfile = { version: 5, isPersistent: true, latencyMs: 0.2, receiveMax: 1000, will: null };
const QUOTA_EXCEEDED = 0x97;

interface Wish {
  readonly filter?: string;
  readonly atMs?: number;
  readonly qos?: 0 | 2;
  readonly noLocal?: boolean;
  readonly publishes?: boolean;
  /** The session is persistent, and adds a second filter at that time. */
  readonly adds?: { readonly filter: string; readonly atMs: number };
}

interface Heard {
  readonly payloads: string[];
  isClosed: boolean;
  reasonCode: number | null;
}

function listen(world: World, name: string, wish: Wish): Heard {
  const { filter = 't/#', atMs = 500, qos = 2, noLocal = false, publishes = false, adds } = wish;
  const client = new Actor(world.scheduler, name);
  const heard: Heard = { payloads: [], isClosed: false, reasonCode: null };
  client.after(atMs, () => {
    const link: MqttLink = new MqttLink(world, {
      client,
      version: 5,
      latencyMs: 0.2,
      onPacket: (packet) => {
        const { messageId = 0 } = packet;
        if (packet.cmd === 'connack') {
          link.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: filter, qos, nl: noLocal }] });
          if (publishes) link.send({ cmd: 'publish', topic: 'other', payload: '', qos: 0, dup: false, retain: false });
        } else if (packet.cmd === 'publish') {
          heard.payloads.push(packet.payload.toString());
          if (packet.qos > 0) link.send({ cmd: packet.qos === 2 ? 'pubrec' : 'puback', messageId });
        } else if (packet.cmd === 'pubrel') link.send({ cmd: 'pubcomp', messageId });
        else if (packet.cmd === 'disconnect') heard.reasonCode = packet.reasonCode ?? 0;
      },
      onClose: () => {
        heard.isClosed = true;
      },
    });
    const properties = { sessionExpiryInterval: adds === undefined ? 0 : 3600 };
    link.send({ cmd: 'connect', protocolVersion: 5, clientId: name, clean: true, keepalive: 0, properties });
    if (adds !== undefined)
      client.after(adds.atMs - atMs, () => link.send({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: adds.filter, qos }] }));
  });
  return heard;
}

const playWith = (steps: readonly Step[], ...wishes: Wish[]) => play(5, steps, wishes);
/** A commit takes so long that clients can come and go meanwhile. */
const playSlowly = (steps: readonly Step[], ...wishes: Wish[]) => play(300, steps, wishes);

/** Plays the steps with some listeners for each wish. @returns what they heard, and the names of the messages that were sent. */
async function play(
  flushMs: number,
  steps: readonly Step[],
  wishes: Wish[],
): Promise<{ heard: Heard[][]; sent: string[]; refused: string[]; events: string[] }> {
  const connects = WRITERS.map((client): Step => ({ kind: 'connect', client, atMs: 500 }));
  const plan: Plan = {
    seed: 1,
    setup: { shards: SHARDS.length, lanes: SHARDS.length, flushMs, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20 },
    profiles: Object.fromEntries(WRITERS.map((name) => [name, WRITER])),
    steps: [...connects, ...steps].sort((a, b) => a.atMs - b.atMs),
  };
  const scheduler = new Scheduler(plan.seed, null);
  const world = new World(plan, scheduler);
  const heard = wishes.map((wish, kind) => Array.from({ length: LISTENERS }, (_, at) => listen(world, `listener-${kind}-${at}`, wish)));
  let isOver = false;
  void world.play().then(() => {
    isOver = true;
  });
  await scheduler.runUntil(() => isOver);
  const { messages, complaints, unfinished } = world.history;
  assert.deepEqual([scheduler.crash, unfinished], [null, []]);
  const refused = messages.filter(({ refusedMs }) => refusedMs !== NEVER).map(({ name }) => name);
  return { heard, refused, sent: messages.map(({ name }) => name).sort(), events: complaints.map(({ event }) => event) };
}

function publishAt(atMs: number, manner: Manner = 'plain'): Step[] {
  return WRITERS.flatMap((client) => TOPICS.map((topic): Step => ({ kind: 'publish', client, topic, qos: 2, count: 1, manner, atMs })));
}

function fillLinks(atMs: number, forMs: number): Step[] {
  return SHARDS.map((shard) => ({ kind: 'full-link', shard, forMs, atMs }));
}

test('live pushes: subscribers of the other shards get every message once when a shard dies at any moment of a commit', async () => {
  for (const killMs of [1001, 1005, 1009]) {
    const steps: Step[] = [...publishAt(980), ...publishAt(1000), { kind: 'kill-shard', shard: 1, atMs: killMs }, ...publishAt(1010)];
    const { heard, sent } = await playWith(steps, {});
    const survivors = heard[0].filter(({ isClosed }) => !isClosed);
    assert.ok(survivors.length > 0);
    for (const { payloads } of survivors) assert.deepEqual(payloads.sort(), sent, `killed at ${killMs}`);
  }
});

test('live pushes: a QoS 2 message that a dead shard has stored is not refused when the link to its successor is full', async () => {
  for (const killMs of [1009, 1013]) {
    // A retained message is stored one commit before it is answered.
    const steps: Step[] = [...publishAt(1000, 'retain'), ...fillLinks(1002, 1000), { kind: 'kill-shard', shard: 1, atMs: killMs }];
    const { heard, refused } = await playWith(steps, {});
    const delivered = new Set(heard[0].flatMap(({ payloads }) => payloads));
    assert.ok(delivered.size > 0);
    assert.deepEqual(
      refused.filter((name) => delivered.has(name)),
      [],
    );
  }
});

test('live pushes: a replay that waits at the end of the log goes on after a lost lead and a dead shard', async () => {
  const steps: Step[] = [
    ...publishAt(700),
    { kind: 'end-lead', groups: Array.from({ length: GROUPS }, (_, group) => group), atMs: 900 },
    ...publishAt(1000),
    { kind: 'kill-shard', shard: 1, atMs: 1200 },
    ...publishAt(2000),
  ];
  const { heard, sent } = await playWith(steps, { filter: '$replay/10m/t/#', atMs: 800 });
  const survivors = heard[0].filter(({ isClosed }) => !isClosed);
  assert.ok(survivors.length > 0);
  for (const { payloads } of survivors) assert.deepEqual(payloads.sort(), sent);
});

test('live pushes: what a full link dropped comes later, but not to those who subscribed after it was published', async () => {
  // The links fill while the commits are under way, so the publishes themselves are not refused.
  const { heard, sent } = await playWith([...publishAt(1000), ...fillLinks(1002, 500)], {}, { atMs: 1300 });
  for (const { payloads } of heard[0]) assert.deepEqual(payloads.sort(), sent);
  for (const { payloads, isClosed } of heard[1]) assert.deepEqual([payloads, isClosed], [[], false]);
});

test('live pushes: messages that a full link dropped are not overtaken when their topic moves to another log group', async () => {
  const change: Step = { kind: 'change-stream', stream: 'mqtt', filters: null, addedPartitions: 3, atMs: 1050 };
  const first = publishAt(1000);
  const steps: Step[] = [...first, { kind: 'full-link', shard: 0, forMs: 500, atMs: 1002 }, change, ...publishAt(1200)];
  const { heard } = await playWith(steps, {});
  for (const { payloads } of heard[0]) {
    const rounds = payloads.map((name) => (Number(name.split('.')[1]) <= TOPICS.length ? 1 : 2));
    assert.equal(rounds.filter((round) => round === 1).length, first.length);
    // A topic that stays in its group does not wait for the others, so only the two messages of one writer and topic are compared.
    for (const [at, name] of payloads.entries()) {
      const [writer, number] = name.split('.');
      if (rounds[at] === 2) assert.ok(payloads.indexOf(`${writer}.${Number(number) - TOPICS.length}`) < at, name);
    }
  }
});

test('live pushes: a client with No Local gets the messages of a closed connection whose number it has taken over', async () => {
  const leave = WRITERS.map((client): Step => ({ kind: 'hop', client, how: 'close', awayMs: 2000, atMs: 3001 }));
  const { heard, sent } = await playSlowly([...publishAt(3000), ...leave], { noLocal: true, atMs: 3010 });
  for (const { payloads } of heard[0]) assert.deepEqual(payloads.sort(), sent);
});

test('live pushes: Kafka records that no persistent session wants are recovered from their own partition', async () => {
  const produce = (atMs: number): Step[] =>
    [0, 1, 2].map((partition) => ({ kind: 'produce', client: `producer-${partition}`, partition, topic: 't/orders/0', qos: 2, atMs }));
  const { heard, sent } = await playWith([...produce(700), ...fillLinks(1000, 300), ...produce(1010)], {});
  assert.ok(sent.length >= 6);
  for (const { payloads } of heard[0]) assert.deepEqual(payloads.sort(), sent);
});

test('live pushes: a client with No Local is disconnected if a recovered message may be its own, and otherwise gets it', async () => {
  const { heard, sent } = await playWith(
    [...publishAt(1000), ...fillLinks(1002, 300)],
    { noLocal: true },
    { noLocal: true, publishes: true },
  );
  for (const { payloads } of heard[0]) assert.deepEqual(payloads.sort(), sent);
  for (const { reasonCode } of heard[1]) assert.equal(reasonCode, QUOTA_EXCEEDED);
});

test('live pushes: a shard that cannot catch up disconnects its QoS 2 subscribers with a reason, and keeps those with QoS 0', async () => {
  const endMs = 1000 + BEHIND_MS_MAX + 1000;
  const { heard, events } = await playWith(
    [...publishAt(1000), ...fillLinks(1002, endMs - 1002), ...publishAt(endMs + 100)],
    {},
    { qos: 0 },
  );
  for (const { reasonCode } of heard[0]) assert.equal(reasonCode, QUOTA_EXCEEDED);
  for (const { isClosed, payloads } of heard[1]) assert.ok(!isClosed && payloads.length >= WRITERS.length * TOPICS.length);
  assert.ok(events.includes('delivery.behind'));
});

test('live pushes: a pull that waits behind a full link does not skip the messages of a later subscription', async () => {
  const steps: Step[] = [...publishAt(1000), { kind: 'full-link', shard: 0, forMs: 600, atMs: 1002 }, ...publishAt(1300)];
  // A wildcard gives the session a cursor in every group.
  const wishes = TOPICS.map((topic) => ({ filter: topic.replace('t', '+'), adds: { filter: 't/#', atMs: 1100 } }));
  const { heard, sent, refused } = await playWith(steps, ...wishes);
  const later = sent.filter((name) => Number(name.split('.')[1]) > TOPICS.length && !refused.includes(name));
  assert.ok(later.length > 0);
  for (const { payloads } of heard.flat()) assert.deepEqual(payloads.filter((name) => later.includes(name)).sort(), later);
});
