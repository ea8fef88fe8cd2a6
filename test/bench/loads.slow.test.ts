import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { BrokerUnderTest } from '../../bench/robust-bench/broker-under-test.js';
import { faultsOf, type LoadOutcome } from '../../bench/robust-bench/load-outcome.js';
import { type LoadPlan, planOfScenario } from '../../bench/robust-bench/load-plan.js';
import { LoadFailure, runLoad } from '../../bench/robust-bench/run-load.js';

/* Small loads of the generator against our broker in a process of its own: they have to work, not to be fast. */

const SHORT = { warmupMs: 20, durationMs: 100, drainMsMax: 3000 };
const FAN_OUT = { ...SHORT, subscribers: 20 };
const FAN_IN = { ...SHORT, publishers: 20 };
const PAIRS = { ...SHORT, publishers: 20, subscribers: 20, topics: 20 };
const PLANS: Readonly<Record<string, LoadPlan>> = {
  'fanout-q0': planOfScenario('fanout', FAN_OUT),
  'fanout-q1': planOfScenario('fanout', { ...FAN_OUT, qos: 1 }),
  'fanin-q0': planOfScenario('fanin', FAN_IN),
  'fanin-q1': planOfScenario('fanin', { ...FAN_IN, qos: 1 }),
  'p2p-q1': planOfScenario('p2p', { ...PAIRS, qos: 1 }),
  'fleet-q1': planOfScenario('fanin', { ...FAN_IN, qos: 1, window: 1 }),
  'pairs-q1': planOfScenario('p2p', { ...PAIRS, qos: 1, window: 1 }),
  'paced-fanout': planOfScenario('fanout', { ...FAN_OUT, rate: 40 }),
  'paced-p2p': planOfScenario('p2p', { ...PAIRS, qos: 1, rate: 500 }),
  idle: planOfScenario('conn', { ...SHORT, idle: 20 }),
};

const unwatched = (): void => undefined;
const { signal } = new AbortController();
let broker: BrokerUnderTest;

/** On a busy machine nothing may arrive in a tenth of a second: then the load goes on for longer. */
async function measured(small: LoadPlan, run: (plan: LoadPlan) => Promise<LoadOutcome>): Promise<LoadOutcome> {
  for (const durationMs of [small.durationMs, 1000]) {
    const outcome = await run({ ...small, durationMs });
    const hasArrived = outcome.receivedPerSecond > 0 && outcome.deliver.count > 0;
    if (small.publishers === 0 || (hasArrived && (small.qos === 0 || outcome.acknowledge.count > 0))) return outcome;
  }
  return run({ ...small, durationMs: 5000 });
}

before(async () => {
  broker = await BrokerUnderTest.start();
});

after(async () => {
  assert.equal(await broker.stop(), 0, 'the broker ends with 0 when it is asked to');
});

for (const [name, plan] of Object.entries(PLANS)) {
  test(`bench loads: ${name} in small: everything arrives once and in order`, async () => {
    const outcome = await measured(plan, (longer) => runLoad(longer, broker.target, unwatched, signal));
    assert.deepEqual(faultsOf(outcome, plan), []);
    assert.equal(outcome.connected, plan.publishers + plan.subscribers + plan.idle);
    assert.ok(outcome.broker !== null && outcome.broker.residentMib > 0);
    if (plan.publishers === 0) return;
    assert.ok(outcome.receivedPerSecond > 0 && outcome.deliver.count > 0);
    assert.ok(plan.qos === 0 || outcome.acknowledge.count > 0);
  });
}

for (const scheme of ['mqtts', 'ws'] as const) {
  for (const name of ['fanin-q0', 'fanin-q1']) {
    test(`bench loads: ${name} with publishers over ${scheme}: everything arrives once and in order`, async () => {
      const plan = PLANS[name];
      const target = await broker.targetOver(scheme);
      const outcome = await measured(plan, (longer) => runLoad(longer, target, unwatched, signal));
      assert.deepEqual(faultsOf(outcome, plan), []);
      assert.equal(outcome.connected, plan.publishers + plan.subscribers);
      assert.ok(outcome.received > 0 && outcome.receivedPerSecond > 0);
    });
  }
}

for (const scheme of ['mqtts', 'ws', 'wss'] as const) {
  for (const transport of ['native', 'node'] as const) {
    test(`bench loads: both ends over ${scheme}, version 5, QoS 2, payloads of 20 KB, on the ${transport} transport: everything arrives once and in order`, async () => {
      const small = { publishers: 4, subscribers: 4, topics: 2, warmupMs: 20, durationMs: 100 };
      const plan = planOfScenario('p2p', { ...small, version: 5, qos: 2, size: 20_000, transport });
      const target = { ...(await broker.targetOver(scheme)), subscribersTo: null };
      const outcome = await measured(plan, (longer) => runLoad(longer, target, unwatched, signal));
      assert.deepEqual(faultsOf(outcome, plan), []);
      assert.ok(outcome.received > 0 && outcome.received === outcome.expected);
    });
  }
}

test('bench loads: a certificate that nobody vouches for is refused by the generator, and said so', async () => {
  const plan = planOfScenario('fanin', { publishers: 2 });
  const target = await broker.targetOver('mqtts');
  const { carrier } = target;
  assert.ok(carrier);
  await assert.rejects(runLoad(plan, { ...target, carrier: { ...carrier, ca: null } }, unwatched, signal), (error) => {
    assert.ok(error instanceof LoadFailure);
    assert.equal(error.kind, 'unreachable');
    assert.match(error.message, /CERT|SIGNATURE|ISSUER/);
    return true;
  });
});

test('bench loads: where no WebSocket is served the load fails at once and says so', async () => {
  const plan = planOfScenario('fanin', { publishers: 2 });
  const target = await broker.targetOver('ws');
  const { carrier } = target;
  assert.ok(carrier);
  await assert.rejects(runLoad(plan, { ...target, carrier: { ...carrier, path: '/elsewhere' } }, unwatched, signal), /no WebSocket: HTTP/);
});

for (const transport of ['native', 'node'] as const) {
  test(`bench loads: version 5, QoS 2, two threads, generator on the ${transport} transport: everything arrives once and in order`, async (t) => {
    const small = { publishers: 6, subscribers: 6, topics: 3, warmupMs: 20, durationMs: 100 };
    const plan = planOfScenario('p2p', { ...small, version: 5, qos: 2, threads: 2, transport });
    try {
      const outcome = await measured(plan, (longer) => runLoad(longer, broker.target, unwatched, signal));
      assert.deepEqual(faultsOf(outcome, plan), []);
      assert.ok(outcome.received > 0 && outcome.received === outcome.expected);
    } catch (error) {
      if (!(error instanceof Error) || !error.message.startsWith('RMQ-1008')) throw error;
      t.skip(error.message); // No native transport on this machine.
    }
  });
}

test('bench loads: where nobody listens the load fails at once and says so', async () => {
  const plan = planOfScenario('fanout', { subscribers: 5 });
  await assert.rejects(runLoad(plan, { host: '127.0.0.1', port: 1, pid: 0 }, unwatched, signal), (error) => {
    assert.ok(error instanceof LoadFailure);
    assert.equal(error.kind, 'unreachable');
    assert.match(error.message, /127\.0\.0\.1:1: ECONNREFUSED/);
    return true;
  });
});
