import assert from 'node:assert/strict';
import type { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually, pass } from '../../resilience/deadline.js';
import type { Message } from './fleet.js';
import { type Scene, type Subject, WAIT_MS_MAX } from './scene.js';

/* Each outage begins with idle sinks, has `count` messages acknowledged, and ends when the sinks have caught up by themselves. */

/** The proxies know a request with rows by this text. It has no repetition that a compression could shorten. */
const MARK = 'QJZXKWVY';
const KILL_DELAY_MS_MAX = 200;

/** Runs `action` at the worst moment: the target has written rows, and the sink has not heard of it. */
async function afterWrite(scene: Scene, subject: Subject, action: () => Promise<unknown>): Promise<void> {
  const { proxy, type } = subject;
  if (proxy === null) return void (await pass(Math.random() * KILL_DELAY_MS_MAX).then(action));
  await withDeadline(`${type.name} writes rows of ${scene.fleet.stream}`, proxy.lose('answer', ...(type.commitTexts?.(MARK) ?? [MARK])));
  await action();
}

function withDeadline(what: string, work: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not within ${WAIT_MS_MAX} ms: ${what}`)), WAIT_MS_MAX);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function marked({ fleet }: Scene): () => Message {
  return () => fleet.make({ note: MARK });
}

/** Kills a node while messages flow: after a write to `subject`, or else at a random time. @returns the number still to publish. */
async function killUnderLoad(scene: Scene, node: ClusterNode, count: number, subject: Subject | null): Promise<number> {
  const kill = (): Promise<void> => node.kill();
  let killed = Promise.resolve();
  const acknowledged = await scene.fleet.publish(scene.node.mqttUrl, count, (index) => {
    if (index === 0) killed = subject === null ? pass(Math.random() * KILL_DELAY_MS_MAX).then(kill) : afterWrite(scene, subject, kill);
    return marked(scene)();
  });
  await killed;
  return count - acknowledged;
}

export async function killBroker(scene: Scene, count: number, round: number): Promise<void> {
  const rest = await killUnderLoad(scene, scene.node, count, scene.subjects[round % (scene.subjects.length + 1)] ?? null);
  await scene.node.start();
  await scene.publish(rest);
  await scene.drain();
}

/** In even rounds a target dies just after a write, and in odd rounds at a random time. */
export async function killTargets(scene: Scene, count: number, round: number): Promise<void> {
  const killed = scene.withEach((subject) =>
    afterWrite(scene, round % 2 === 0 ? subject : { ...subject, proxy: null }, () => subject.rig.kill()),
  );
  await Promise.all([killed, scene.publish(count >> 1, marked(scene))]);
  await scene.publish(count - (count >> 1));
  await scene.withEach(async (subject) => {
    // A folder that has gone looks like one that was never there.
    const states = subject.proxy === null ? ['unavailable', 'misconfigured'] : ['unavailable'];
    await scene.until(subject, 'reports the outage', ({ state }) => states.includes(state)).finally(() => subject.rig.restart());
  });
  await scene.drain();
}

export async function loseAnswers(scene: Scene, count: number): Promise<void> {
  await Promise.all([
    scene.withEach((subject) => afterWrite(scene, subject, () => Promise.resolve())),
    scene.publish(count, marked(scene)),
  ]);
  await scene.drain();
}

export async function changePasswords(scene: Scene, count: number): Promise<void> {
  await scene.withEach(async ({ rig, proxy }) => {
    if (rig.setPasswordValid === undefined) return;
    await rig.setPasswordValid(false);
    // A server tests the password only at a login.
    if (proxy !== null) proxy.cut();
    else await rig.kill().then(() => rig.restart());
  });
  await scene.publish(count);
  await scene.withEach(async (subject) => {
    if (subject.rig.setPasswordValid === undefined) return;
    await scene
      .until(subject, 'reports the wrong password', ({ state }) => state === 'misconfigured')
      .finally(() => subject.rig.setPasswordValid?.(true));
  });
  await scene.drain();
}

export async function dropTables(scene: Scene, count: number): Promise<void> {
  await scene.withEach((subject) => scene.dropTable(subject));
  await scene.publish(count);
  await scene.withEach(async (subject) => {
    if (subject.rig.dropTable === undefined) return;
    await scene.until(subject, 'reports the missing table', ({ state }) => state === 'misconfigured');
    await subject.rig.createTable(scene.fleet.stream);
  });
  await scene.drain();
}

/**
 * Kills nodes one at a time until each sink has lost the node that ran it. The sinks must catch up while that node is dead.
 * @returns a line for each kill.
 */
export async function killNodes(scene: Scene, cluster: Cluster, count: number, killsMax: number): Promise<string[]> {
  const lines: string[] = [];
  let spared = scene.subjects;
  while (true) {
    await scene.drain();
    const homes = await Promise.all(spared.map(async (subject) => (await scene.show(subject)).node));
    const victim = cluster.members.find(({ name }) => name === homes[0]) ?? assert.fail('the sink runs on no node');
    scene.node = cluster.members.filter((node) => node !== victim)[0];
    let rest = count + (await killUnderLoad(scene, victim, count, spared[0]));
    const diedAtMs = performance.now();
    const isPublished = async (): Promise<boolean> => {
      rest -= await scene.fleet.publish(scene.node.mqttUrl, rest).catch(() => 0); // The node may refuse clients during the election.
      return rest === 0;
    };
    await eventually('the other nodes take messages', isPublished, WAIT_MS_MAX);
    await scene.drain();
    const moved = spared.filter((_, place) => homes[place] === victim.name);
    lines.push(
      `${victim.name} died with ${moved.map(({ type }) => type.name)}; caught up in ${Math.round(performance.now() - diedAtMs)} ms`,
    );
    spared = spared.filter((subject) => !moved.includes(subject));
    if (spared.length === 0 || lines.length === killsMax) return lines;
    await victim.start();
    await cluster.healthy();
  }
}
