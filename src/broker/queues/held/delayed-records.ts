import { createHash } from 'node:crypto';
import { pack, unpack } from 'msgpackr';
import type { GroupLog, StateTable, StreamId } from '../../../journal/ports.js';
import type { GroupRole } from '../../core/leadership/ports.js';
import type { DelayedEntry } from '../../core/observed.js';
import type { PartitionDirectory } from '../../streams/partitions/partition-directory.js';
import { OpenBatches } from '../../streams/records/open-batches.js';
import type { NewRecord } from '../../streams/records/ports.js';
import { streamIdOf } from '../../topics/streams/topic-id.js';
import { GroupLines } from '../relays/group-lines.js';
import { WheelOwners } from '../relays/wheel-owners.js';
import type { TopicsPort } from '../topics-port.js';
import type { DelayedName } from './ports.js';
import { mayRelease } from './release.js';

/*
  Delayed records wait in a timing wheel on the disk (../relays/group-lines.ts), so they cost no memory. An entry is the name and the record,
  by msgpackr. A recall is a row of the table `recalls`, under a hash of the name. An entry without a record removes that row again.
*/

export const DELAYED_RECORDS_STREAM: StreamId = 0x3fff_fffc;
const WHEEL_TABLE = 'delayed-records';
const OWNERS_TABLE = 'delayed-owners';
const RECALL_TABLE = 'recalls';
const RECALLS_MAX = 2 ** 18;
/** A record whose stream this shard has not heard of yet is tried again after this time. */
const RETRY_MS = 1000;
/** One step appends or moves records for about this long. */
const STEP_MS = 4;
const PENDING_BYTES_MAX = 16 * 2 ** 20;

type WheelEntry = readonly [name: DelayedName, record: NewRecord | null];

/** The delayed records of one log group, for one lead. */
export class DelayedRecords implements GroupRole {
  readonly #directory: PartitionDirectory;
  readonly #topics: TopicsPort;
  readonly #log: GroupLog;
  readonly #wheel: GroupLines;
  readonly #owners: WheelOwners;
  readonly #recalls: StateTable;
  readonly #batches: OpenBatches<null>;
  #isStepArranged = false;
  #hasEnded = false;

  constructor(directory: PartitionDirectory, topics: TopicsPort, log: GroupLog) {
    this.#directory = directory;
    this.#topics = topics;
    this.#log = log;
    this.#wheel = new GroupLines(directory.context, log, { table: WHEEL_TABLE, stream: DELAYED_RECORDS_STREAM });
    this.#owners = new WheelOwners({
      context: directory.context,
      log,
      table: OWNERS_TABLE,
      wheel: this.#wheel,
      held: topics.gate.held,
      readOwner,
      isDeleted: (stream) => directory.isStreamDeleted(stream),
    });
    this.#recalls = log.table(RECALL_TABLE);
    this.#batches = new OpenBatches((request) => topics.appendBatch(log, request));
  }

  /** The journal must be writable. */
  add(name: DelayedName, record: NewRecord): void {
    const { topicId, tenant } = name.address;
    this.#owners.hold(streamIdOf(topicId), tenant, name.dueMs, pack([name, record] satisfies WheelEntry));
  }

  /** The journal must be writable. */
  recall(name: DelayedName): 'recalled' | 'too-late' | 'no-room' {
    const key = recallKeyOf(name);
    if (this.#recalls.get(key) !== undefined) return 'recalled';
    if (name.dueMs <= this.#directory.context.nowMs) return 'too-late';
    if (this.#recalls.size >= RECALLS_MAX) return 'no-room';
    this.#recalls.put(key, Uint8Array.of(1));
    this.#wheel.hold(name.dueMs + RETRY_MS, pack([name, null] satisfies WheelEntry));
    return 'recalled';
  }

  list(): Iterable<readonly DelayedEntry[] | null> {
    return this.#wheel.list((bytes) => {
      const [name, record] = unpack(bytes) as WheelEntry;
      if (record === null || this.#isRecalled(name) || this.#directory.isDeleted(name.address)) return null;
      return { protocol: 'rocketmq', tenant: name.address.tenant, destination: name.address.stream };
    });
  }

  onTick(): void {
    this.#owners.onTick();
    if (this.#wheel.isEmpty) return;
    this.#wheel.tidy();
    this.#arrangeStep();
  }

  end(): void {
    this.#hasEnded = true;
  }

  #isRecalled(name: DelayedName): boolean {
    return this.#recalls.size > 0 && this.#recalls.get(recallKeyOf(name)) !== undefined;
  }

  #arrangeStep(): void {
    if (this.#isStepArranged) return;
    this.#isStepArranged = true;
    this.#directory.context.later(() => {
      this.#isStepArranged = false;
      if (!this.#hasEnded) this.#step();
    });
  }

  #step(): void {
    const { context } = this.#directory;
    if (!mayRelease(context, this.#topics, this.#log) || context.journal.pendingBytes > PENDING_BYTES_MAX) return;
    const endMs = context.clock.monotonicMs() + STEP_MS;
    const early: Uint8Array[] = [];
    const progress = this.#wheel.turn(
      (bytes) => {
        if (!this.#release(bytes)) early.push(bytes);
      },
      () => context.clock.monotonicMs() < endMs,
    );
    for (const bytes of early) this.#wheel.hold(context.nowMs + RETRY_MS, bytes);
    this.#batches.flush();
    if (progress === 'more') this.#arrangeStep();
  }

  /** @returns false if the entry has to wait. */
  #release(bytes: Uint8Array): boolean {
    const [name, record] = unpack(bytes) as WheelEntry;
    if (record === null) this.#recalls.delete(recallKeyOf(name));
    else if (this.#append(name, record)) this.#owners.onReleased(streamIdOf(name.address.topicId), name.address.tenant, bytes.length);
    else return false;
    return true;
  }

  /** Skips a record that was recalled, or whose stream was deleted. @returns false if its stream is not known yet. */
  #append(name: DelayedName, record: NewRecord): boolean {
    if (this.#isRecalled(name)) return true;
    const place = this.#directory.placeOf(name.address);
    if (place === null) return this.#directory.isDeleted(name.address);
    this.#batches.add(place, record, this.#directory.context.nowMs, null);
    return true;
  }
}

function readOwner(bytes: Uint8Array): StreamId | null {
  const [name, record] = unpack(bytes) as WheelEntry;
  return record === null ? null : streamIdOf(name.address.topicId);
}

function recallKeyOf({ address, dueMs, id }: DelayedName): string {
  return createHash('sha256').update(`${address.topicId} ${dueMs} ${id}`).digest('base64');
}
