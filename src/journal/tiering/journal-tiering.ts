import { assert } from '../../base/assert.js';
import { ObjectError, type RemoteStorage, type StoredObject } from '../../storage/objects/ports.js';
import type { SegmentId } from '../../storage/ports.js';
import { GroupCheckpoints } from '../checkpoints/group-checkpoints.js';
import type { DirectObjects } from '../direct/direct-lane.js';
import { DirectLane } from '../direct/direct-lane.js';
import type { DirectUploads } from '../direct/ports.js';
import type { OtherLanes } from '../direct/shared-folder.js';
import type { Group } from '../log/group.js';
import type { Lane } from '../log/lane.js';
import type { Partition } from '../log/partition.js';
import { streamOf } from '../partition-key.js';
import type { GroupId, StreamId } from '../ports.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';
import { Collector } from './collector.js';
import { Eviction } from './eviction.js';
import type { Collected, StreamTierStatus, Tiering, TieringStatus } from './ports.js';
import type { TieringTools } from './tools.js';
import { Uploader } from './uploader.js';

const ROUND_MS = 1000;

/** Moves the records of tiered streams to the remote store, and off the local disk. See README.md. */
export class JournalTiering implements Tiering {
  /** Until the shard sets this, a lane keeps all direct objects that others may need. */
  otherLanes: OtherLanes = { askGathered: (_group, _laneCount, done) => done(false) };
  readonly #tools: TieringTools;
  readonly #groups: readonly Group[];
  readonly #uploader: Uploader;
  readonly #eviction: Eviction;
  /** Null on a node without a store. */
  readonly #collector: Collector | null;
  readonly #direct: readonly DirectLane[];
  readonly #checkpoints: GroupCheckpoints | null;
  #roundMs = Number.NEGATIVE_INFINITY;

  constructor(tools: TieringTools, remote: RemoteStorage | null) {
    this.#tools = tools;
    this.#groups = tools.lanes.flatMap(({ groups }) => groups);
    this.#uploader = new Uploader(tools, remote);
    this.#eviction = new Eviction(tools, remote ?? { settleMs: 0 });
    this.#checkpoints = remote && new GroupCheckpoints(tools, remote);
    this.#collector = remote && new Collector(tools, remote, this.#uploader.names);
    this.#direct = tools.lanes.map((lane) => new DirectLane(tools, remote, lane));
    if (this.#collector !== null) this.#collector.isReleased = (group, name) => this.#checkpoints?.releases(group, name) ?? true;
  }

  /** Whether some group has records in the store. */
  get isInUse(): boolean {
    return this.#groups.some(({ manifest }) => manifest.objects.size > 0);
  }

  directUploadsOf(group: Group): DirectUploads {
    const direct = this.#direct.find(({ lane }) => lane.groups.includes(group));
    assert(direct !== undefined, 'only streams on the disk have a tier');
    return direct.uploads;
  }

  /** Whether the lane of this group is one of `laneCount`, and needs no direct object of a lane that it was split from. */
  hasGathered(group: GroupId, laneCount: number): boolean {
    const direct = this.#direct.find(({ lane }) => lane.groups.some(({ id }) => id === group));
    return laneCount === this.#tools.laneCount && direct?.earlierReferences.areGathered === true;
  }

  directObjects(): DirectObjects[] {
    return this.#direct.flatMap(({ objects }) => objects ?? []);
  }

  onTick(): void {
    for (const { uploads } of this.#direct) uploads.onTick();
    if (this.#collector === null) return;
    this.#eviction.onTick();
    const { clock, lanes, limits } = this.#tools;
    if (clock.monotonicMs() - this.#roundMs < ROUND_MS) return;
    this.#roundMs = clock.monotonicMs();
    const tiered = this.#partitionsOf(null).filter(({ isTiered }) => isTiered);
    const missingBytes = tiered.length === 0 ? 0 : limits().evictBelowBytes - Math.min(...lanes.map(({ store }) => store.freeBytes()));
    this.#uploader.isPressed = missingBytes > 0;
    this.#uploader.round(tiered);
    this.#eviction.round(tiered, missingBytes);
    this.#checkpoints?.round();
    this.#collector.round();
    for (const direct of this.#direct) direct.round(this.otherLanes, (partition, end) => this.#eviction.evictBelow(partition, end));
  }

  /** See `Eviction.isNeeded`. */
  isNeeded(lane: Lane, segment: SegmentId): boolean {
    return this.#eviction.isNeeded(lane, segment);
  }

  status(): TieringStatus {
    const nowMs = this.#tools.clock.monotonicMs();
    const streams = new Map<StreamId, StreamTierStatus>();
    for (const partition of this.#partitionsOf(null)) {
      const stream = streamOf(partition.key);
      const sum = streams.get(stream) ?? { stream, localBytes: 0, remoteBytes: 0, lagBytes: 0, lagMs: 0 };
      const waitedMs = nowMs - (this.#uploader.backlogs.get(partition)?.sinceMs ?? nowMs);
      streams.set(stream, {
        stream,
        localBytes: sum.localBytes + partition.localBytes,
        remoteBytes: sum.remoteBytes + (partition.remote?.bytes ?? 0),
        lagBytes: sum.lagBytes + (partition.isTiered ? partition.lagBytes : 0),
        lagMs: Math.max(sum.lagMs, waitedMs),
      });
    }
    const sumOf = (count: (group: Group) => number): number => this.#groups.reduce((sum, group) => sum + count(group), 0);
    return {
      streams: [...streams.values()],
      objects: sumOf(({ manifest }) => manifest.objects.size),
      expiredObjects: sumOf((group) => group.table(MANIFEST_TABLE.expired).size),
      uploadedBytes: this.#uploader.uploadedBytes,
      evictedBytes: this.#eviction.evictedBytes,
      deletedObjects: this.#direct.reduce((sum, { deletedObjects }) => sum + deletedObjects, this.#collector?.deletedObjects ?? 0),
      uploadFault: this.#uploader.fault,
      checkpoint: this.#checkpoints?.status,
    };
  }

  hurry(stream: StreamId | null): void {
    this.#uploader.hurry(this.#partitionsOf(stream).filter(({ isTiered }) => isTiered));
  }

  evict(stream: StreamId | null, isDryRun: boolean): number {
    return this.#collector === null ? 0 : this.#eviction.evictAll(this.#partitionsOf(stream), isDryRun);
  }

  objects(stream: StreamId | null, after: string, countMax: number): readonly StoredObject[] {
    return this.#groups
      .flatMap(({ manifest }) => [...manifest.objects.values()])
      .filter(({ name, parts }) => name > after && (stream === null || parts.some(({ key }) => streamOf(key) === stream)))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .slice(0, countMax)
      .map(({ name, bytes, checksum }) => ({ name, bytes, checksum }));
  }

  async collect(isDryRun: boolean): Promise<Collected> {
    if (this.#collector === null) throw new ObjectError('not-configured', 'storage.remote.url is not set');
    let sum = await this.#collector.collect(isDryRun, true);
    for (const direct of this.#direct) {
      const { expired, bytes, waiting } = await direct.sweep(isDryRun);
      sum = { ...sum, expired: sum.expired + expired, bytes: sum.bytes + bytes, waiting: sum.waiting + waiting };
    }
    return sum;
  }

  /** The partitions that are tiered, or have records in the store. */
  #partitionsOf(stream: StreamId | null): Partition[] {
    const found: Partition[] = [];
    for (const group of this.#groups)
      for (const partition of group.partitions())
        if ((partition.isTiered || partition.remote !== null) && (stream === null || streamOf(partition.key) === stream))
          found.push(partition);
    return found;
  }
}
