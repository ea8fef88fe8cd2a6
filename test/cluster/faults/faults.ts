import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { countOf, seededRandom } from '../../durability/run-options.js';
import { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { Load } from './load.js';

/** After so many faults the history is judged, and the next one begins with a new cluster. The checkers' work grows with its square. */
const FAULTS_PER_HISTORY = 6;
/** A multiple of the number of variants of each fault, which is two or three. */
const FAULT_VARIANTS = 6;
/** Long enough for an election, and for the isolated node to be watched after its 2 s. */
const CUT_MS = 4000;
const GATHERING_MS_MAX = 60_000;
/** The MQTT clients of a paused node give up after so long. */
const KEEP_ALIVE_MS = 2000;
const SLOW_LINK = { delayMs: 40, jitterMs: 20, lossPercent: 3 } as const;

/** A size of these tests: the variable's value, or else `full` with CLUSTER_FAULTS=full, or else `short`. */
export function sizeOf(variable: string, short: number, full: number): number {
  return countOf(variable, process.env.CLUSTER_FAULTS === 'full' ? full : short);
}

/** It ends with all nodes running and connected. @param turn counts the faults of this kind. */
export type Fault = (load: Load, turn: number) => Promise<void>;

/** Does each fault so many times, in a random order, to clusters of three nodes under load. @param tier of the load's Kafka topics. */
export async function inflict(
  context: TestContext,
  where: 'loopback' | 'network',
  counts: readonly (readonly [Fault, number])[],
  tier: 'off' | 'direct' = 'off',
): Promise<void> {
  const random = seededRandom();
  context.diagnostic(`TEST_SEED=${random.seed}`);
  // Faults vary with their turn, so a short run must not always begin with the first variant.
  const firstTurn = random.below(FAULT_VARIANTS);
  const left = counts.flatMap(([fault, count]) => Array.from({ length: count }, (_, turn) => ({ fault, turn: firstTurn + turn })));
  while (left.length > 0) {
    const faults = Array.from({ length: Math.min(FAULTS_PER_HISTORY, left.length) }, () => left.splice(random.below(left.length), 1)[0]);
    context.diagnostic(faults.map(({ fault }) => fault.name).join(', '));
    await Cluster.use(where, async (cluster) => {
      await cluster.startThree(undefined, (node) => (tier === 'off' ? [] : settingsOfStore(node)));
      const scenario = async (load: Load): Promise<void> => {
        for (const { fault, turn } of faults) await load.disturb(() => fault(load, turn));
      };
      await Load.run(context, cluster, random.below(2 ** 30), scenario, tier);
    });
  }
}

/** The nodes share a folder. The times are short, so that objects are gathered and deleted between the faults. */
function settingsOfStore({ dataPath }: ClusterNode): string[] {
  const store = join(dirname(dataPath), 'store');
  mkdirSync(store, { recursive: true });
  return [`url=file://${store}`, 'direct_interval=20ms', 'upload_interval=3s', 'delete_grace=5s'].map((it) => `storage.remote.${it}`);
}

/** In every other turn the node is back at once, during the election. Otherwise the two others must serve without it. */
export async function killLeader(load: Load, turn: number): Promise<void> {
  const node = await anyLeader(load);
  await load.machine.nextAcknowledgement();
  await node.kill();
  if (turn % 2 === 0) await load.progress();
  await node.start();
}

export async function killAll({ cluster, machine }: Load): Promise<void> {
  await machine.nextAcknowledgement();
  await Promise.all(cluster.members.map((node) => node.kill()));
  await Promise.all(cluster.members.map((node) => node.start()));
}

export async function pauseLeader(load: Load): Promise<void> {
  const node = await anyLeader(load);
  node.setPaused(true);
  const pause = pass(sizeOf('CLUSTER_STOP_SECONDS', 4, 20) * 1000);
  await pass(KEEP_ALIVE_MS);
  load.machine.abandon(node);
  await Promise.all([pause, load.progress(['publish'])]);
  node.setPaused(false);
}

/** Each node is cut off in turn. */
export function cutOff(load: Load, turn: number): Promise<void> {
  const { members, network } = load.cluster;
  const node = members[turn % members.length];
  network.cut(node.number);
  return whileIsolated(load, node);
}

/** In turn: a node does not hear one other while the third hears both, it hears no other, or no other hears it. */
export async function cutOneWay(load: Load, turn: number): Promise<void> {
  const { members, network } = load.cluster;
  const node = await anyLeader(load);
  const others = members.filter((other) => other !== node).map(({ number }) => number);
  if (turn % 3 === 0) return await cutPair(load, node);
  if (turn % 3 === 1) network.deafen(node.number, ...others);
  else for (const other of others) network.deafen(other, node.number);
  await whileIsolated(load, node);
}

/** The third node must come to lead all lanes, or a transaction that spans lanes of the two could never end. */
async function cutPair(load: Load, node: ClusterNode): Promise<void> {
  const { members, network } = load.cluster;
  const others = members.filter((other) => other !== node);
  const [unheard] = others.splice(load.random.below(others.length), 1);
  const [third] = others;
  network.deafen(node.number, unheard.number);
  const leadsAll = async (): Promise<boolean> => (await third.lanes()).lanes.every(({ leader }) => leader === third.name);
  await eventually(`${third.name} leads all lanes`, () => leadsAll().catch(() => false), GATHERING_MS_MAX);
  await load.progress();
  network.heal();
}

export async function delayAndLose(load: Load): Promise<void> {
  const { network } = load.cluster;
  network.slow((await anyLeader(load)).number, SLOW_LINK.delayMs, SLOW_LINK.jitterMs, SLOW_LINK.lossPercent);
  await Promise.all([pass(sizeOf('CLUSTER_SLOW_SECONDS', 5, 60) * 1000), load.progress()]);
  network.heal();
}

/** The majority must go on serving. Then the network is healed. */
async function whileIsolated(load: Load, node: ClusterNode): Promise<void> {
  const fromMs = load.nowMs;
  await Promise.all([pass(CUT_MS), load.progress()]);
  load.isolations.push({ node: node.name, fromMs, toMs: load.nowMs });
  load.cluster.network.heal();
}

async function anyLeader({ cluster, random }: Load): Promise<ClusterNode> {
  await cluster.healthy();
  const leaders = await cluster.leaders();
  return leaders[random.below(leaders.length)];
}
