import type { JournalShape } from '../../../journal/placement.js';
import type { SegmentId, SegmentStore } from '../../../storage/ports.js';
import type { BackupContent } from '../backup/archive.js';
import { damaged } from '../backup/frames.js';
import { forksOf, type Manifest, segmentKey } from '../backup/manifest.js';
import { LaneWriter } from './lane-writer.js';

/** Builds all lanes from the passes of a chain, oldest first. Its methods reject with a StoreError or with RMQ-1044. */
export class JournalWriter {
  readonly #open: (lane: number) => SegmentStore;
  readonly #goal: Manifest | null;
  /** A segment can pass to another lane in a split, so only its number tells that the goal does not need it. */
  readonly #wantedSegments: ReadonlySet<SegmentId>;
  readonly #missingPages: Set<string>;
  readonly #lanes: LaneWriter[] = [];
  #groupLanes = 0;

  /** @param goal the manifest of the last link. It is null for a full backup, which is read only once. */
  constructor(open: (lane: number) => SegmentStore, goal: Manifest | null) {
    this.#open = open;
    this.#goal = goal;
    this.#wantedSegments = new Set(goal?.segments.map(({ id }) => id));
    this.#missingPages = new Set(goal?.pages);
  }

  /** The most lanes that any pass had. */
  get laneCount(): number {
    return this.#lanes.length;
  }

  async beginPass({ lanes, groupLanes }: JournalShape): Promise<void> {
    // Each pass of a full backup has the whole table.
    if (this.#goal === null) for (const lane of this.#lanes) await lane.clearTable();
    for (let lane = this.#lanes.length; lane < lanes; lane += 1) this.#lanes.push(new LaneWriter(() => this.#open(lane)));
    for (const { lane, parent } of forksOf(this.#groupLanes, groupLanes)) await this.#lanes[lane].inherit(this.#lanes[parent]);
    this.#groupLanes = groupLanes;
  }

  async take(content: BackupContent): Promise<void> {
    if (content.kind === 'manifest') return await this.#removeAllBut(content.manifest);
    if (content.kind !== 'page' && content.kind !== 'part') return;
    const isWanted =
      content.kind === 'page' ? this.#missingPages.delete(content.name) : this.#wantedSegments.has(content.operation.segment);
    if (isWanted || this.#goal === null) await this.#lanes[content.lane].write(content.operation);
  }

  /** Flushes the lanes, and compares them with the last manifest. A backup of the first format has none. */
  async finish(manifest: Manifest | null): Promise<void> {
    for (const lane of this.#lanes) await lane.flush();
    const missing = manifest?.segments.find((segment) => this.#lanes.at(segment.lane)?.has(segment) !== true);
    if (missing !== undefined) throw damaged(`segment ${missing.id} of lane ${missing.lane} is incomplete`);
    if (this.#missingPages.size > 0) throw damaged('the table of a lane is incomplete');
  }

  async close(): Promise<void> {
    await Promise.all(this.#lanes.map((lane) => lane.close()));
  }

  async #removeAllBut({ segments }: Manifest): Promise<void> {
    const kept = new Set(segments.map(({ lane, id }) => segmentKey(lane, id)));
    for (const [lane, writer] of this.#lanes.entries()) await writer.keepOnly((id) => kept.has(segmentKey(lane, id)));
  }
}
