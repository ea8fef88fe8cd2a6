import { ObjectError, type ObjectListing, type RemoteStorage } from '../../storage/objects/ports.js';
import type { Lane } from '../log/lane.js';
import type { Partition } from '../log/partition.js';
import type { Offset } from '../ports.js';
import type { Collected } from '../tiering/ports.js';
import type { TieringTools } from '../tiering/tools.js';
import { Epochs, epochOfName } from './epochs.js';
import { LaneUploads } from './lane-uploads.js';
import { EarlierReferences, type OtherLanes, SharedFolder } from './shared-folder.js';
import { SPANS_TABLE, spansOf, writeSpans } from './spans.js';

/** An epoch lasts this long, or one upload interval if that is shorter. */
const EPOCH_MS = 60_000;
/** A load that began before the floor rose ends within this time. A shorter `delete_grace` counts instead. */
const GRACE_MS = 120_000;
/** The pause after the store has refused a deletion or a list. */
const RETRY_MS = 10_000;
/** A lane deletes as many objects as it uploads, so it has as many requests open for that. */
const REMOVALS_MAX = 4;

type Swept = Pick<Collected, 'expired' | 'bytes' | 'waiting'>;

/** The objects in the folder whose epoch is in this range, with both ends. */
export interface DirectObjects {
  readonly folder: string;
  readonly firstEpoch: number;
  readonly lastEpoch: number;
}

/** The direct objects of one lane, from their upload to their deletion. See README.md. */
export class DirectLane {
  readonly lane: Lane;
  readonly uploads: LaneUploads;
  readonly earlierReferences: EarlierReferences;
  deletedObjects = 0;
  readonly #tools: TieringTools;
  readonly #remote: RemoteStorage | null;
  readonly #epochs: Epochs;
  readonly #sharedFolder: SharedFolder;
  #epochBeganMs: number;
  /** The earlier leader may have named objects by the next epoch, without having committed it. So that one counts as used too. */
  #isFirstEpoch = true;
  /** A committed floor whose grace period is running. */
  #ripening: { readonly floor: number; readonly sinceMs: number } | null = null;
  /** Objects of earlier epochs may be deleted. */
  #ripeFloor = 0;
  #nextSweepMs = Number.POSITIVE_INFINITY;
  #isSweeping = false;

  constructor(tools: TieringTools, remote: RemoteStorage | null, lane: Lane) {
    this.lane = lane;
    this.#tools = tools;
    this.#remote = remote;
    const firstGroup = lane.groups.reduce((first, group) => (group.id < first.id ? group : first));
    this.#epochs = new Epochs(firstGroup, tools.laneCount);
    this.#sharedFolder = new SharedFolder(this.#epochs, firstGroup.id, tools.laneCount);
    this.earlierReferences = new EarlierReferences(lane);
    this.uploads = new LaneUploads(tools, remote, this.#epochs);
    this.#epochBeganMs = tools.clock.monotonicMs();
  }

  /** The objects that the lane's log may refer to. Null if it has never had a direct stream. */
  get objects(): DirectObjects | null {
    const { folder, floor, current } = this.#epochs;
    return folder === null ? null : { folder, firstEpoch: floor, lastEpoch: current };
  }

  /** Call it once a second. @param readFromParts moves the local start of a partition, so that readers use parts below the offset. */
  round(others: OtherLanes, readFromParts: (partition: Partition, end: Offset) => void): void {
    const oldestSpanEpoch = this.#retireSpans(readFromParts);
    if (this.#epochs.folder === null) return;
    if (!this.lane.pins.areObjectsPinned) this.#ripen();
    this.#advanceEpochs(this.#sharedFolder.confirmExclusive(others) ? oldestSpanEpoch : this.#epochs.floor);
    this.#maybeSweep();
  }

  /** Deletes the objects below the floor whose grace period has ended, including those of earlier leaders. It rejects with an ObjectError. */
  async sweep(isDryRun: boolean): Promise<Swept> {
    const swept = { expired: 0, bytes: 0, waiting: 0 };
    const { folder, floor } = this.#epochs;
    const remote = this.#remote;
    if (folder === null || remote === null) return swept;
    const isBelow = ({ name }: ObjectListing, epoch: number): boolean => (epochOfName(name) ?? epoch) < epoch;
    for (let next: string | null = null; !this.#tools.isClosed();) {
      const page = await remote.list(folder, next);
      const ripe = page.objects.filter((object) => isBelow(object, this.#ripeFloor));
      swept.expired += ripe.length;
      swept.waiting += page.objects.filter((object) => isBelow(object, floor) && !isBelow(object, this.#ripeFloor)).length;
      for (const { bytes } of ripe) swept.bytes += bytes;
      while (!isDryRun && ripe.length > 0 && !this.#tools.isClosed()) {
        const some = ripe.splice(0, REMOVALS_MAX);
        await Promise.all(some.map(({ name }) => remote.remove(name)));
        this.deletedObjects += some.length;
      }
      next = page.next;
      if (next === null) break;
    }
    return swept;
  }

  /** Drops the spans whose references no crash can bring back into use. @returns the oldest epoch of the others. */
  #retireSpans(readFromParts: (partition: Partition, end: Offset) => void): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const group of this.lane.groups) {
      const table = group.table(SPANS_TABLE);
      for (const key of Array.from(table.entries(), ([name]) => Number(name))) {
        const partition = group.find(key); // Undefined if its stream was deleted.
        const all = spansOf(table, key);
        const spans = all.filter(({ end }) => partition !== undefined && end > partition.keptFrom);
        if (spans.length < all.length) writeSpans(table, key, spans);
        for (const { epoch } of spans) oldest = Math.min(oldest, epoch);
        const newest = partition?.remote?.parts.at(-1);
        if (partition === undefined || newest === undefined || spans.length === 0 || newest.end <= spans[0].first) continue;
        if (group.manifest.isSaved(newest.object)) readFromParts(partition, Math.min(newest.end, spans[spans.length - 1].end));
      }
    }
    return oldest;
  }

  #advanceEpochs(oldestSpanEpoch: number): void {
    const { clock, limits } = this.#tools;
    const { current, floor, isSaved } = this.#epochs;
    const isOld = clock.monotonicMs() - this.#epochBeganMs >= Math.min(EPOCH_MS, limits().uploadIntervalMs);
    const isOver = this.uploads.isEpochUsed && isOld && isSaved;
    const next = isOver ? current + 1 : current;
    if (isOver) {
      this.uploads.isEpochUsed = this.#isFirstEpoch;
      this.#isFirstEpoch = false;
      this.#epochBeganMs = clock.monotonicMs();
    }
    const needed = Math.min(next, oldestSpanEpoch, this.uploads.oldestHeldEpoch());
    // A segment that was set aside may have had rows of spans.
    const rises = needed > floor && !this.lane.store.list().some(({ isQuarantined }) => isQuarantined);
    if (isOver || rises) this.#epochs.write(next, rises ? needed : floor);
  }

  #ripen(): void {
    const { clock, limits } = this.#tools;
    const nowMs = clock.monotonicMs();
    const { floor, isSaved } = this.#epochs;
    if (this.#ripening !== null && nowMs - this.#ripening.sinceMs >= Math.min(GRACE_MS, limits().deleteGraceMs)) {
      this.#ripeFloor = this.#ripening.floor;
      this.#ripening = null;
      this.#nextSweepMs = nowMs;
    }
    if (isSaved && floor > this.#ripeFloor) this.#ripening ??= { floor, sinceMs: nowMs };
  }

  #maybeSweep(): void {
    const { clock, limits } = this.#tools;
    if (this.#isSweeping || clock.monotonicMs() < this.#nextSweepMs) return;
    this.#isSweeping = true;
    // An upload that was given up may still arrive, so the folder is listed again even if the floor stays.
    this.#nextSweepMs = clock.monotonicMs() + limits().orphanGraceMs;
    void this.sweep(false)
      .catch((error: unknown) => {
        if (!(error instanceof ObjectError)) throw error;
        this.#nextSweepMs = clock.monotonicMs() + RETRY_MS;
      })
      .finally(() => {
        this.#isSweeping = false;
      });
  }
}
