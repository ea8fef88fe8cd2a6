import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import type { Receiver, SubscriptionOptions } from '../../../../src/broker/core/model.js';
import type { Session } from '../../../../src/broker/topics/clients/session.js';
import { TEST_SEED } from '../../../seed.js';
import { matches, optionsOf } from '../../naive-matcher.js';
import { PlansRig } from './plans-rig.js';

const VIEWERS = 100;
const DEVICES = 500;
const TOPICS = Array.from({ length: DEVICES }, (_, device) => `devices/${device}`);

/** A gateway has each device's topic, and all viewers have `devices/#`. */
function fleet(): PlansRig {
  const rig = new PlansRig();
  for (const topic of TOPICS) rig.subscribe('gateway', topic);
  for (let viewer = 0; viewer < VIEWERS; viewer += 1) rig.subscribe(`viewer-${viewer}`, 'devices/#');
  return rig;
}

/** Publishes to each device. @returns the number of receivers that were compiled for it. */
function round(rig: PlansRig, receivers: number): number {
  const before = rig.compiled;
  for (const topic of TOPICS) {
    const sessions = rig.publish(topic).map(({ subscriber }) => subscriber);
    assert.deepEqual([sessions.length, new Set(sessions).size], [receivers, receivers], topic);
  }
  return rig.compiled - before;
}

test('plans: the viewers of a wildcard are held once, whatever the number of topics', () => {
  const rig = fleet();
  assert.equal(round(rig, VIEWERS + 1), VIEWERS + DEVICES);
  assert.equal(rig.held, VIEWERS + DEVICES);
  assert.equal(rig.planOf('devices/1').fanOuts, rig.planOf('devices/1').fanOuts);
  assert.equal(rig.planOf('devices/1').fanOuts[0], rig.planOf('devices/2').fanOuts[0]);
});

test('plans: a viewer that subscribes, goes offline or leaves costs one compilation of its filter, and drops no plan', () => {
  const rig = fleet();
  round(rig, VIEWERS + 1);
  const plan = rig.planOf('devices/1');
  rig.subscribe('visitor', 'devices/#');
  assert.equal(round(rig, VIEWERS + 2), VIEWERS + 1);
  rig.setOnline('visitor', false);
  assert.equal(round(rig, VIEWERS + 2), VIEWERS + 1);
  rig.broker.forget(rig.session('visitor'));
  assert.equal(round(rig, VIEWERS + 1), VIEWERS);
  assert.equal(rig.planOf('devices/1'), plan);
  assert.equal(rig.held, VIEWERS + DEVICES);
});

test('plans: the only subscriber of a wildcard comes and goes without a compilation of other filters', () => {
  const rig = fleet();
  round(rig, VIEWERS + 1);
  rig.subscribe('visitor', '#');
  assert.equal(round(rig, VIEWERS + 2), 1);
  rig.broker.forget(rig.session('visitor'));
  assert.equal(round(rig, VIEWERS + 1), 0);
});

test('plans: viewers with two wildcards are merged once for all topics', () => {
  for (const qos of [0, 1] as const) {
    const rig = fleet();
    for (let viewer = 0; viewer < VIEWERS; viewer += 1) rig.subscribe(`viewer-${viewer}`, '+/+', { qos });
    assert.equal(round(rig, VIEWERS + 1), VIEWERS + DEVICES);
    assert.equal(rig.planOf('devices/1').receiverOf(rig.session('viewer-7'))?.qos, qos);
  }
});

test('plans: a viewer that also has each exact topic takes one copy of the other viewers', () => {
  const rig = fleet();
  rig.subscribe('gateway', 'devices/#', { identifier: 7 });
  assert.equal(round(rig, VIEWERS + 1), VIEWERS + DEVICES);
  assert.equal(rig.planOf('devices/1').fanOuts.length, 2);
});

test('plans: devices that each have the wildcard and their own topic take n log n receivers', () => {
  const rig = new PlansRig();
  for (const topic of TOPICS) {
    rig.subscribe(topic, 'devices/#');
    rig.subscribe(topic, topic, { qos: 1 });
  }
  round(rig, DEVICES);
  const levels = Math.ceil(Math.log2(DEVICES));
  assert.ok(rig.held <= DEVICES * (8 + levels + 1), `${rig.held} receivers: eight copies, the halves and the merged ones`);
  for (const topic of TOPICS) assert.ok(rig.planOf(topic).fanOuts.length <= levels + 1);
});

test('plans: the members of a shared subscription are compiled once, and a further member drops no plan', () => {
  const rig = fleet();
  for (let member = 0; member < 10; member += 1) rig.subscribe(`member-${member}`, '$share/g/devices/#');
  const plan = rig.planOf('devices/1');
  assert.equal(plan.shared[0].members, rig.planOf('devices/2').shared[0].members);
  rig.subscribe('another', '$share/g/devices/#');
  assert.equal(rig.planOf('devices/1'), plan);
  assert.equal(rig.deliver('devices/1', plan.shared[0].members.slice(10))[0].subscriber.key, 'another');
});

test('plans: catching up shares the viewers too, and knows the latest subscription of any filter', () => {
  const rig = fleet();
  rig.nowMs = 50;
  rig.subscribe('viewer-1', 'devices/1');
  const [first, second] = ['devices/1', 'devices/2'].map((topic) => rig.planOf(topic).split);
  assert.deepEqual([first.latestSinceMs, second.latestSinceMs, first.cleanCount], [50, 1, VIEWERS + 1]);
  assert.equal(first.clean[0], second.clean[0]);
});

test('plans: a rule for another client compiles nothing, and keeps the fan-outs', () => {
  const rig = fleet();
  rig.deny('viewer-1', 'devices/none');
  round(rig, VIEWERS + 1);
  const { fanOuts } = rig.planOf('devices/1');
  rig.deny('another', 'devices/1');
  assert.equal(round(rig, VIEWERS + 1), 0);
  assert.equal(rig.planOf('devices/1').fanOuts, fanOuts);
});

test('plans: a new rule applies to the next message, also through a plan that was found before it', () => {
  const rig = fleet();
  const plan = rig.planOf('devices/1');
  const gets = (): boolean => rig.deliver('devices/1', plan.fanOuts).some(({ subscriber }) => subscriber.key === 'viewer-1');
  const results = [gets()];
  for (const topic of ['devices/1', 'devices/2', 'devices/1', 'other']) {
    rig.deny('viewer-1', topic);
    results.push(gets());
  }
  assert.deepEqual(results, [true, false, true, false, true]);
});

test('plans: a session that awaits retained messages is not served by the older fan-out of its other filter', () => {
  const rig = fleet();
  round(rig, VIEWERS + 1);
  let noted = 0;
  rig.subscribe('viewer-1', 'devices/1');
  const fanOut = { deliver: () => (noted += 1), release: () => {} };
  Object.assign(rig.session('viewer-1'), { retainedDelivery: { fanOut: () => fanOut } });
  assert.deepEqual([rig.publish('devices/1').length, noted], [VIEWERS, 1]);
});

test('plans: an outdated fan-out stays usable until the next turn', () => {
  const rig = fleet();
  const { fanOuts } = rig.planOf('devices/1');
  rig.broker.forget(rig.session('viewer-1'));
  assert.equal(rig.deliver('devices/1', rig.planOf('devices/1').fanOuts).length, VIEWERS);
  assert.equal(rig.deliver('devices/1', fanOuts).length, VIEWERS + 1);
  rig.plans.releaseDropped();
  assert.equal(rig.held, VIEWERS);
});

test('plans: evicted plans do not leave their receivers behind', () => {
  const rig = new PlansRig(10);
  for (const topic of TOPICS) rig.subscribe('gateway', topic);
  round(rig, 1);
  rig.plans.releaseDropped();
  assert.equal(rig.held, 10);
});

/** MQTT 5.0 §3.3.4, for the matching subscriptions of one session. */
function naiveMerge(all: readonly SubscriptionOptions[]): unknown[] {
  const qos = Math.max(...all.map((one) => one.qos));
  const identifiers = [...new Set(all.map(({ identifier }) => identifier))].sort();
  const local = all.filter(({ noLocal }) => !noLocal);
  const highestOf = (identifier: number): number => Math.max(...all.filter((one) => one.identifier === identifier).map((one) => one.qos));
  return [
    qos,
    identifiers.filter((identifier) => identifier > 0),
    identifiers.length > 1 ? identifiers.map(highestOf) : null,
    all.some((one) => one.qos === qos && one.retainAsPublished),
    local.length === 0,
    local.length > 0 && local.length < all.length ? naiveMerge(local) : null,
  ];
}

function optionsIn({ qos, identifiers, byIdentifier, retainAsPublished, noLocal, own }: Receiver<Session>): unknown[] {
  return [qos, identifiers, byIdentifier?.map((one) => one.qos) ?? null, retainAsPublished, noLocal, own === null ? null : optionsIn(own)];
}

function playRandomChanges(seed: number): void {
  const random = new SeededRandom(seed);
  const below = (limit: number): number => random.nextU32() % limit;
  const pick = <Item>(items: readonly Item[]): Item => items[below(items.length)];
  const topics = Array.from({ length: 24 }, (_, at) => `a/${at % 2}/${at >> 1}`);
  const wildcards = ['#', 'a/#', '+/#', '+/+/+', 'a/+/+', 'a/0/#', 'a/0/+', '+/0/+', '+/+/#', 'a/+/#', 'a/1/+', '+/+/3'].slice(below(11));
  const names = Array.from({ length: pick([3, 20, 80]) }, (_, at) => `client-${at}`);
  const variety = pick([1, 3]);
  const rig = new PlansRig(pick([4, 1000]));
  const truth = new Map(names.map((name) => [name, new Map<string, SubscriptionOptions>()]));
  const subscribe = (name: string, filter: string): void => {
    const options = optionsOf({
      qos: below(variety) as 0 | 1 | 2,
      identifier: below(variety),
      noLocal: below(variety) === 1,
      retainAsPublished: below(variety) === 1,
    });
    rig.subscribe(name, filter, options);
    truth.get(name)?.set(filter, options);
  };
  for (const name of names) subscribe(name, wildcards[0]);
  for (const topic of topics) subscribe(pick(names), topic);

  for (let step = 0; step < 100; step += 1) {
    const name = pick(names);
    const own = truth.get(name) ?? assert.fail();
    const kind = below(20);
    if (kind < 10) subscribe(name, pick(kind < 7 ? wildcards : topics));
    else if (kind < 13) {
      const filter = pick([...own.keys(), '#']);
      rig.broker.unsubscribe(rig.session(name), [filter]);
      own.delete(filter);
    } else if (kind < 14) {
      rig.broker.forget(rig.session(name));
      own.clear();
    } else if (kind < 16) rig.setOnline(name, below(2) === 0);
    else if (kind < 19) rig.deny(name, pick(topics));
    else pick([() => rig.plans.clear(), () => rig.broker.onAllFiltersChanged()])();

    for (const topic of topics.filter(() => below(2) === 0)) {
      const where = `seed ${seed}, step ${step}, ${topic}`;
      const found = rig.publish(topic).map((receiver): [string, unknown[]] => [receiver.subscriber.key, optionsIn(receiver)]);
      const expected = new Map<string, unknown[]>();
      for (const [client, filters] of truth) {
        const matching = [...filters].flatMap(([filter, options]) => (matches(filter, topic) ? [options] : []));
        if (matching.length > 0 && !rig.isDenied(client, topic)) expected.set(client, naiveMerge(matching));
        if (client !== name) continue;
        const getsOwn = matching.some(({ noLocal }) => noLocal) ? matching.some(({ noLocal, qos }) => !noLocal && qos > 0) : undefined;
        assert.equal(rig.planOf(topic).getsOwn(rig.session(name)), getsOwn, where);
      }
      assert.deepEqual([found.length, new Map(found)], [expected.size, expected], where);
    }
  }
  for (const name of names) rig.broker.forget(rig.session(name));
  rig.plans.releaseDropped();
  assert.deepEqual([rig.held, rig.plans.decisionBytes], [0, 0], `seed ${seed}: everything is released`);
}

test(`plans: under random changes of subscriptions and rules, each client gets what a plain matcher says (seed ${TEST_SEED})`, () => {
  for (let run = 0; run < 20; run += 1) playRandomChanges(TEST_SEED + run);
});
