import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STREAM_SCHEMA } from '../../src/settings/journal-schema.js';
import { DROP } from '../../src/telemetry/metrics/drops.js';
import { Device } from '../simulation/broker/routing/device.js';
import { numbered, PUBLISHER, playScene, type Scene, SUBSCRIBER } from '../simulation/broker/routing/scene.js';

const FILTER = '$share/workers/jobs/#';
const JOBS = numbered('jobs', 200);

/** Publishes all jobs for a slow worker, and moves the leads meanwhile. Returns what the worker has received. */
async function workDuringMove(scene: Scene, isPersistent: boolean): Promise<string[]> {
  const worker = await scene.connect(SUBSCRIBER, isPersistent);
  worker.workMs = 300;
  await worker.subscribe(FILTER);
  const publisher = await scene.connect(PUBLISHER);
  let moved = Promise.resolve();
  for (const [at, job] of JOBS.entries()) {
    if (at === 50) moved = scene.moveLeads();
    assert.equal(await publisher.publish(job, job), 0);
    await scene.actor.sleep(10);
  }
  await moved;
  await scene.actor.sleep(3000);
  return worker.received.toSorted();
}

for (const isPersistent of [false, true])
  test(`shared queues: a planned move of the leads repeats no job of a ${isPersistent ? 'persistent' : 'clean'} worker`, () =>
    playScene(async (scene) => assert.deepEqual(await workDuringMove(scene, isPersistent), JOBS.toSorted())));

test('shared queues: the jobs of a stream in memory are delivered until its lead moves', () =>
  playScene(async (scene) => {
    const stream = STREAM_SCHEMA.parse({ name: 'jobs', filters: ['jobs/#'], partitions: 6, storage: 'memory', flush: 'none' });
    await scene.record(() => scene.cluster.changeStreams((streams) => streams.create(stream)));
    assert.deepEqual(await workDuringMove(scene, false), JOBS.toSorted());
  }));

test('shared queues: a worker that does not acknowledge delays a move of the leads by a second, and gets its jobs again', () =>
  playScene(async (scene) => {
    const worker = await scene.connect(SUBSCRIBER);
    worker.workMs = 30_000;
    await worker.subscribe(FILTER);
    const publisher = await scene.connect(PUBLISHER);
    for (const job of JOBS) assert.equal(await publisher.publish(job, job), 0);
    await scene.until(() => worker.received.length === JOBS.length);
    const beganMs = scene.actor.nowMs;
    await scene.moveLeads();
    assert.ok(scene.actor.nowMs - beganMs < 2000, `the move took ${scene.actor.nowMs - beganMs} ms`);
    await scene.actor.sleep(1000);
    assert.deepEqual(worker.received.toSorted(), [...JOBS, ...JOBS].sort());
  }));

test('sessions: those that expire during a planned move of the leads count all their waiting messages', () =>
  playScene(async (scene) => {
    const sessions = 60;
    const commands = numbered('commands', 12);
    for (let count = 0; count < sessions; count += 1) {
      const device = await scene.connect(SUBSCRIBER, true);
      await device.subscribe('commands/#');
      device.endSession(30); // The session sleeps by then, so its lane ends it.
      await scene.actor.sleep(20);
    }
    const publisher = await scene.connect(PUBLISHER);
    for (const command of commands) assert.equal(await publisher.publish(command, command), 0);
    const countsOfShards = () => Array.from(scene.shards.values(), ({ counts }) => counts);
    const before = countsOfShards();
    const countEnded = () => [...new Set([...before, ...countsOfShards()])].reduce((sum, counts) => sum + counts[DROP.sessionEnded], 0);
    await scene.until(() => countEnded() > 0);
    await scene.moveLeads();
    await scene.actor.sleep(5000);
    assert.equal(countEnded(), sessions * commands.length);
  }));

for (const [state, absenceMs, node] of [
  ['sleep', 15_000, SUBSCRIBER],
  ['are in the memory of another node', 100, PUBLISHER],
] as const)
  test(`sessions: those that ${state} let their clients in during a planned move of the leads, with their wills`, () =>
    playScene(async (scene) => {
      const names = numbered('meter', 150);
      for (const name of names) {
        const device = new Device(scene.stageAt(SUBSCRIBER), name);
        await device.resume();
        await device.subscribe(`commands/${name}`);
        device.endSession(3600);
      }
      await scene.actor.sleep(absenceMs);
      const publisher = await scene.connect(PUBLISHER);
      for (const name of names) assert.equal(await publisher.publish(`commands/${name}`, name), 0);
      await publisher.subscribe('gone');

      const moved = scene.moveLeads();
      const devices = [];
      const answers = [];
      for (const name of names) {
        devices.push(new Device(scene.stageAt(node), name));
        answers.push(devices[devices.length - 1].resume('gone'));
        await scene.actor.sleep(0.5);
      }
      await moved;
      for (const answer of answers) assert.deepEqual(await answer, { reasonCode: 0, isPresent: true });
      await scene.actor.sleep(2000);
      assert.deepEqual(
        devices.map(({ received }) => received),
        names.map((name) => [name]),
      );
      assert.deepEqual(publisher.received, []);
      for (const device of devices) device.leaveWithWill();
      await scene.actor.sleep(2000);
      assert.deepEqual(publisher.received.toSorted(), names.toSorted());
    }));

test('sessions: clients that replace a stored session with a clean one stay connected during a planned move of the leads', () =>
  playScene(async (scene) => {
    const names = numbered('meter', 150);
    for (const name of names) {
      const device = new Device(scene.stageAt(SUBSCRIBER), name);
      await device.resume();
      device.endSession(3600);
    }
    await scene.actor.sleep(15_000);
    const moved = scene.moveLeads();
    const connected = [];
    for (const name of names) {
      connected.push(new Device(scene.stageAt(SUBSCRIBER), name).connect(false));
      await scene.actor.sleep(0.5);
    }
    await Promise.all([moved, ...connected]);
    await scene.actor.sleep(2000);
    assert.equal([...scene.frontOf(SUBSCRIBER).sessions.values()].filter(({ state }) => state === 'online').length, names.length);
  }));
