import { askAll } from '../../../base/ask-all.js';
import type { UploadedBatch } from '../../../journal/direct/ports.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupLog, PartitionKey } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import { stepInTurns } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';
import { type DirectAppends, type HeldBatch, isDirect } from './ports.js';

/** The bytes of all batches and runs that wait on one shard. More are refused. */
const HELD_BYTES_MAX = 128 * 2 ** 20;
/** The memory of the objects around one batch or run. */
const EXTRA_BYTES = 256;

interface Place {
  readonly key: PartitionKey;
  readonly batch: HeldBatch;
  /** Appends and callbacks that need no upload, and run after the batch is appended. */
  readonly followers: (() => void)[];
  bytes: number;
  uploaded: UploadedBatch | null;
}

/** See `DirectAppends`. Each partition has a line of places, of which only the last is looked up. */
export class DirectLine implements DirectAppends {
  readonly #context: ShardContext;
  /** The last place of each partition that has one. */
  readonly #last = new Map<PartitionKey, Place>();
  /** The places of QoS 2 messages of persistent sessions, by session and packet identifier. */
  readonly #messages = new Map<string, Place>();
  #ready: Place[] = [];
  #readyAt = 0;
  #bytes = 0;

  constructor(context: ShardContext) {
    this.#context = context;
  }

  get hasRoom(): boolean {
    return this.#bytes < HELD_BYTES_MAX;
  }

  concerns(target: LogTarget): boolean {
    return isDirect(target) || (this.#last.size > 0 && this.#last.has(keyOf(target)));
  }

  lastOf(target: LogTarget): HeldBatch | null {
    const place = this.#last.get(keyOf(target));
    return place?.followers.length === 0 ? place.batch : null;
  }

  add(log: GroupLog, target: LogTarget, batch: HeldBatch): void {
    const place: Place = { key: keyOf(target), batch, followers: [], bytes: 0, uploaded: null };
    this.#last.set(place.key, place);
    log.directUploads.add({ close: () => batch.close(), done: (uploaded) => this.#onUploaded(place, uploaded) });
  }

  grow(log: GroupLog, target: LogTarget, bytes: number, copies = 1): void {
    this.#count(target, copies * bytes);
    log.directUploads.grow(bytes);
  }

  follow(target: LogTarget, bytes: number, run: () => void): void {
    const place = this.#count(target, bytes);
    if (place === undefined) run();
    else place.followers.push(run);
  }

  noteMessage(target: LogTarget, session: number, packetId: number): void {
    const place = this.#last.get(keyOf(target));
    if (place === undefined) return;
    const id = `${session}.${packetId}`;
    this.#messages.set(id, place);
    place.followers.push(() => this.#messages.get(id) === place && this.#messages.delete(id));
  }

  whenMessagePassed(session: number, packetId: number, done: () => void): void {
    const place = this.#messages.size === 0 ? undefined : this.#messages.get(`${session}.${packetId}`);
    if (place === undefined) done();
    else place.followers.push(done);
  }

  whenPassed(done: () => void): void {
    askAll([...this.#last.values()], ({ followers }, settle) => followers.push(settle), done);
  }

  #count(target: LogTarget, bytes: number): Place | undefined {
    const place = this.#last.get(keyOf(target));
    if (place === undefined) return undefined;
    place.bytes += bytes + EXTRA_BYTES;
    this.#bytes += bytes + EXTRA_BYTES;
    return place;
  }

  #onUploaded(place: Place, uploaded: UploadedBatch | null): void {
    place.uploaded = uploaded;
    if (this.#ready.push(place) === 1) this.#context.later(() => stepInTurns(this.#context, () => this.#appendNext()));
  }

  /** @returns whether more batches are ready. */
  #appendNext(): boolean {
    const place = this.#ready[this.#readyAt];
    place.batch.append(place.uploaded);
    for (const run of place.followers) run();
    if (this.#last.get(place.key) === place) this.#last.delete(place.key);
    this.#bytes -= place.bytes;
    this.#readyAt += 1;
    if (this.#readyAt < this.#ready.length) return true;
    this.#ready = [];
    this.#readyAt = 0;
    return false;
  }
}

function keyOf({ stream, partition }: LogTarget): PartitionKey {
  return partitionKeyOf(stream, partition);
}
