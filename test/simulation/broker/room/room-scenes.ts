import assert from 'node:assert/strict';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import type { Stage } from '../clients/stage.js';
import type { Cluster } from '../cluster/cluster.js';
import type { ClusterNode } from '../cluster/node.js';
import { awaitRest } from '../cluster/recovery-watch.js';
import type { FiniteDisk } from '../machine/finite-disk.js';
import { GROUPS } from '../modes/modes.js';
import type { RoomSetup } from '../plan.js';
import { Actor } from '../scheduler.js';
import { BulkClient } from './bulk-client.js';

/*
  The scenes of a run with `--room`. Each writes records while the faults of the plan strike, and judges the cluster when they are over.

    delete, retention, grow    the disks fill until records are refused; then this cure alone must bring the cluster back
    tight-split                the lanes should split, and no node has room for that until its disk is enlarged
    refill                     the lanes split, and a node loses its journal while one lane is written at 60 % of the copy rate
*/

const KIB = 1024;
const BULK = 'bulk';
const PROBES = 'probes';
/** Consecutive partitions are in consecutive log groups, so these reach every lane. */
const PARTITIONS = GROUPS;
const WRITE_MS = 25;
const REFUSALS_MIN = 24;
const WAIT_MS_MAX = 40_000;
/** This is longer than the planner takes to change the condition of a node. */
const REST_MS = 3500;
/** Each lane keeps an open segment, the last sealed one, its table and a short Raft log. */
const LANE_SLACK_BYTES = 320 * KIB;
const DISK_FACTOR_MAX = 1.3;
/** Records take this much more on the disk than their values. */
const WRITTEN_FACTOR = 1.05;

class Unrecovered extends Error {}

export class RoomScene {
  readonly #stage: Stage;
  readonly #cluster: Cluster;
  readonly #room: RoomSetup;
  readonly #actor: Actor;
  readonly #bulk: BulkClient;
  readonly #probes: BulkClient;
  #faultsOver: Promise<void> = Promise.resolve();

  constructor(stage: Stage, cluster: Cluster, room: RoomSetup) {
    this.#stage = stage;
    this.#cluster = cluster;
    this.#room = room;
    this.#actor = new Actor(stage.scheduler, 'room scene');
    this.#bulk = new BulkClient(stage, BULK);
    this.#probes = new BulkClient(stage, PROBES);
  }

  async prepare(): Promise<void> {
    for (const name of [BULK, PROBES])
      await this.#cluster.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse({ name, partitions: PARTITIONS })));
  }

  /** @param faultsMs the time until the last fault of the plan has ended. */
  async play(faultsMs: number): Promise<void> {
    const { scene } = this.#room;
    this.#faultsOver = this.#actor.sleep(faultsMs);
    try {
      if (scene === 'refill') await this.#refill();
      else if (scene === 'tight-split') await this.#splitWithoutRoom();
      else await this.#overflow(scene);
      await this.#expectReadable(this.#probes);
    } catch (error) {
      if (!(error instanceof Unrecovered)) throw error;
      this.#stage.history.unrecovered.push(error.message);
    }
  }

  async #overflow(cure: 'delete' | 'retention' | 'grow'): Promise<void> {
    const cluster = this.#cluster;
    const { reserveBytes } = this.#room;
    await this.#expectWritable();
    const isRefused = await this.#pour(Number.POSITIVE_INFINITY);
    const [least, middle] = cluster.nodes.map((node) => diskOf(node).freeBytesMin).sort((left, right) => left - right);
    expect(middle >= reserveBytes / 4, `a majority has used its reserve: ${middle} bytes were left`);
    expect(least >= reserveBytes / 16, `a copy has used its reserve: ${least} bytes were left`);
    expect(isRefused, 'records are not refused');
    await this.#awaitFaults();
    if (this.#actor.random.below(2) === 0) for (const node of cluster.nodes) node.kill(true, 0);
    await this.#expectReadable(this.#bulk);
    await this.#awaitFaults();
    if (cure === 'delete') await cluster.changeStreams((streams) => streams.delete(BULK));
    else if (cure === 'retention') await cluster.changeStreams((streams) => streams.alter(BULK, { retention_time: 1000 }));
    else for (const _ of [4, 5]) cluster.take({ kind: 'resize', node: 0, how: 'join', cuts: false, atMs: 0 });
    await this.#expectRest();
    await this.#expectWritable();
    if (cure === 'grow') await this.#expectReadable(this.#bulk);
    const liveBytes = this.#probes.storedBytes + (cure === 'grow' ? this.#bulk.storedBytes : 0);
    const bytesMax = DISK_FACTOR_MAX * liveBytes + this.#laneCount * LANE_SLACK_BYTES;
    await this.#until('disks hold dead data', () => cluster.nodes.every((node) => diskOf(node).dataBytes <= bytesMax));
  }

  async #splitWithoutRoom(): Promise<void> {
    const lanes = this.#laneCount;
    await this.#pour(512 * KIB);
    await this.#awaitFaults();
    await this.#expectRest();
    this.#cluster.take({ kind: 'split-lanes', factor: 2, kills: this.#actor.random.below(2), atMs: 0 });
    await this.#actor.sleep(2000);
    await this.#expectWritable();
    for (const node of this.#cluster.nodes) diskOf(node).totalBytes *= 3;
    await this.#expectRest();
    expect(this.#laneCount === 2 * lanes, 'lanes do not split although there is room');
    await this.#expectWritable();
    await this.#expectReadable(this.#bulk);
  }

  async #refill(): Promise<void> {
    const cluster = this.#cluster;
    const { random } = this.#actor;
    await this.#pour(1536 * KIB);
    await this.#awaitFaults();
    cluster.take({ kind: 'split-lanes', factor: 3, kills: 0, atMs: 0 });
    await this.#expectRest();
    const lost = cluster.nodes[random.below(3)];
    const healthyBytes = diskOf(lost).dataBytes;
    const storedBefore = this.#bulk.storedBytes;
    lost.kill(true, 0);
    lost.lanes.clear();
    lost.logVersions.clear();
    let isFilled = false;
    const writing = (async () => {
      const bytes = 12 * KIB;
      for (let nextMs = this.#actor.nowMs; !isFilled; await this.#actor.sleep(Math.max(0, nextMs - this.#actor.nowMs))) {
        nextMs += (1000 * bytes) / (0.6 * this.#room.copyRate);
        await this.#bulk.write(0, bytes);
      }
    })();
    await this.#actor.sleep(1000);
    await this.#until('a copy is never filled', () => cluster.isHealthy).finally(() => {
      isFilled = true;
      return writing;
    });
    // The other disks are no measure, because a wrong fill can make them grow too.
    const neededBytes = diskOf(lost).dataBytesMax - WRITTEN_FACTOR * (this.#bulk.storedBytes - storedBefore);
    expect(neededBytes <= DISK_FACTOR_MAX * healthyBytes, `a fill needs too much room: ${neededBytes} bytes for ${healthyBytes}`);
    await this.#expectRest();
    await this.#expectReadable(this.#bulk);
  }

  get #laneCount(): number {
    return Math.max(...this.#cluster.nodes.map(({ process }) => process.shards.cluster.plan?.lanes.length ?? 0));
  }

  /** Writes so much, or until all lanes refuse records. @returns whether they do. */
  async #pour(bytesMax: number): Promise<boolean> {
    const actor = this.#actor;
    let refusals = 0;
    for (let count = 0, untilMs = actor.nowMs + WAIT_MS_MAX; actor.nowMs < untilMs && this.#bulk.storedBytes < bytesMax; count += 1) {
      const outcome = await this.#bulk.write(count % PARTITIONS, (4 + actor.random.below(20)) * KIB);
      refusals = outcome === 'stored' ? 0 : refusals + Number(outcome === 'refused');
      if (refusals >= REFUSALS_MIN) return true;
      await actor.sleep(WRITE_MS);
    }
    return false;
  }

  async #awaitFaults(): Promise<void> {
    await this.#faultsOver;
    await this.#until('nodes do not start', () => this.#cluster.nodes.every(({ isServing }) => isServing));
  }

  async #expectWritable(): Promise<void> {
    const actor = this.#actor;
    const untilMs = actor.nowMs + WAIT_MS_MAX;
    for (let partition = 0; partition < this.#laneCount; partition += 1)
      while ((await this.#probes.write(partition, 16)) !== 'stored') {
        expect(actor.nowMs < untilMs, `a lane takes no records: partition ${partition}`);
        await actor.sleep(200);
      }
  }

  async #expectReadable(client: BulkClient): Promise<void> {
    const unread = await client.countUnread(WAIT_MS_MAX);
    expect(unread === 0, `acknowledged records cannot be read: ${unread}`);
  }

  async #expectRest(): Promise<void> {
    const why = await awaitRest(this.#cluster, this.#actor, REST_MS);
    expect(why === null, String(why));
  }

  async #until(failure: string, holds: () => boolean): Promise<void> {
    for (const untilMs = this.#actor.nowMs + WAIT_MS_MAX; !holds(); await this.#actor.sleep(100))
      expect(this.#actor.nowMs < untilMs, failure);
  }
}

function diskOf({ disk }: ClusterNode): FiniteDisk {
  return disk.finite ?? assert.fail('the disks of a room scene are finite');
}

function expect(holds: boolean, failure: string): void {
  if (!holds) throw new Unrecovered(failure);
}
