import { copyPieces, lengthOf } from '../../base/byte-pieces.js';
import { checksum } from '../../storage/checksum.js';
import { ObjectError, type RemoteStorage } from '../../storage/objects/ports.js';
import type { TieringTools } from '../tiering/tools.js';
import type { Epochs } from './epochs.js';
import type { DirectUploads, UploadedBatch, WaitingBatch } from './ports.js';

/** An object is closed at this size without waiting for the interval. */
const OBJECT_BYTES = 8 * 2 ** 20;
/** While this many requests are open, the open object takes batches for longer. */
const REQUESTS_MAX = 4;
/** Producers hear of a failure before their own request times out, which Kafka's clients do after 30 s. */
const WAIT_MS_MAX = 20_000;
/** The pauses after the failed attempts of one object. */
const RETRY_MS: readonly number[] = [100, 500, 1000, 2000];
/** The references to an uploaded object are appended in later turns. Its epoch is held this long for them. */
const APPEND_MS = 5000;

interface DirectObject {
  readonly epoch: number;
  readonly openedMs: number;
  readonly batches: WaitingBatch[];
  /** The bytes of the batches; null while the object is open. */
  stored: readonly Uint8Array[] | null;
  /** resting: it waits after a failed attempt. */
  state: 'open' | 'due' | 'sending' | 'resting' | 'over';
  attempts: number;
  /** Null until it is in the store. */
  uploaded: readonly UploadedBatch[] | null;
}

/** Collects the batches of one lane's direct streams into objects, and uploads those. Several are under way at once, and end in order. */
export class LaneUploads implements DirectUploads {
  /** An object was made since the epoch last changed. An earlier leader may have made one too. */
  isEpochUsed = true;
  readonly #tools: TieringTools;
  readonly #remote: RemoteStorage | null;
  readonly #epochs: Epochs;
  /** Oldest first. Only the last one can be open. */
  readonly #line: DirectObject[] = [];
  /** When the last object of an epoch left the line. */
  readonly #leftMs = new Map<number, number>();
  #openBytes = 0;
  #requests = 0;
  #hasFailed = false;

  constructor(tools: TieringTools, remote: RemoteStorage | null, epochs: Epochs) {
    this.#tools = tools;
    this.#remote = remote;
    this.#epochs = epochs;
  }

  add(batch: WaitingBatch): void {
    const last = this.#line.at(-1);
    (last?.stored === null ? last : this.#open()).batches.push(batch);
  }

  grow(bytes: number): void {
    const last = this.#line.at(-1);
    this.#openBytes += bytes;
    if (this.#openBytes < OBJECT_BYTES || last?.stored !== null) return;
    last.stored = last.batches.map((batch) => batch.close());
    this.#makeDue(last);
  }

  isKept({ epoch }: UploadedBatch): boolean {
    return epoch >= this.#epochs.floor;
  }

  /** The oldest epoch with batches whose references may still be appended; infinite if there is none. */
  oldestHeldEpoch(): number {
    const nowMs = this.#tools.clock.monotonicMs();
    for (const [epoch, leftMs] of this.#leftMs) if (nowMs - leftMs >= APPEND_MS) this.#leftMs.delete(epoch);
    return Math.min(this.#line.at(0)?.epoch ?? Number.POSITIVE_INFINITY, ...this.#leftMs.keys());
  }

  /** When the oldest object fails, so do all behind it. Otherwise a publisher's later messages would be stored before those it sends again. */
  onTick(): void {
    const first = this.#line.at(0);
    if (first === undefined) return;
    if (this.#remote !== null && this.#tools.clock.monotonicMs() - first.openedMs < WAIT_MS_MAX) return;
    if (!this.#hasFailed)
      this.#tools.log.warn('storage.direct-failed', 'the remote store takes no records; direct streams refuse them', {});
    this.#hasFailed = true;
    for (const object of this.#line.splice(0)) {
      object.state = 'over';
      object.stored = []; // A request that hangs must not keep the batches in memory.
      for (const batch of object.batches.splice(0)) batch.done(null);
    }
  }

  #open(): DirectObject {
    const { clock, loop, limits, random } = this.#tools;
    const epoch = this.#epochs.current;
    const object: DirectObject = {
      epoch,
      openedMs: clock.monotonicMs(),
      batches: [],
      stored: null,
      state: 'open',
      attempts: 0,
      uploaded: null,
    };
    if (this.#remote !== null) this.#epochs.claimFolder(random);
    this.isEpochUsed = true;
    this.#openBytes = 0;
    this.#line.push(object);
    loop.after(limits().directIntervalMs, () => object.state === 'open' && this.#makeDue(object));
    return object;
  }

  #makeDue(object: DirectObject): void {
    object.state = 'due';
    this.#sendDue();
  }

  #sendDue(): void {
    const remote = this.#remote;
    if (remote === null || this.#tools.isClosed()) return;
    for (const object of this.#line) {
      if (object.state === 'due' && !this.#epochs.isFolderSaved) this.#rest(object);
      if (this.#requests >= REQUESTS_MAX || object.state === 'resting') return;
      if (object.state === 'due') this.#send(remote, object);
    }
  }

  #send(remote: RemoteStorage, object: DirectObject): void {
    const name = this.#epochs.newName(object.epoch, this.#tools.random);
    object.stored ??= object.batches.map((batch) => batch.close());
    object.state = 'sending';
    this.#requests += 1;
    const onEnd = (isStored: boolean): void => {
      this.#requests -= 1;
      if (this.#tools.isClosed()) return;
      if (object.state !== 'over' && isStored) this.#onUploaded(object, name);
      else if (object.state !== 'over') this.#rest(object);
      this.#sendDue();
    };
    const onError = (error: unknown): void => {
      if (!(error instanceof ObjectError)) throw error; // The storage thread raises the alarm.
      onEnd(false);
    };
    void remote.upload(name, [join(object.stored)]).then(() => onEnd(true), onError);
  }

  #rest(object: DirectObject): void {
    object.state = 'resting';
    const restMs = RETRY_MS[Math.min(object.attempts, RETRY_MS.length - 1)];
    object.attempts += 1;
    this.#tools.loop.after(restMs, () => object.state === 'resting' && this.#makeDue(object));
  }

  #onUploaded(object: DirectObject, name: string): void {
    const { clock, log } = this.#tools;
    const stored = object.stored ?? [];
    const aheadTo = lengthOf(stored);
    let offset = 0;
    object.state = 'over';
    object.uploaded = stored.map((bytes) => {
      const range = { name, offset, length: bytes.length, checksum: checksum(bytes, 0, bytes.length), aheadTo };
      offset += bytes.length;
      return { bytes, range, epoch: object.epoch };
    });
    if (this.#hasFailed) log.info('storage.direct-resumed', 'the remote store takes the records of direct streams again', {});
    this.#hasFailed = false;
    for (let first = this.#line.at(0); first !== undefined && first.uploaded !== null; first = this.#line.at(0)) {
      this.#line.shift();
      this.#leftMs.set(first.epoch, clock.monotonicMs());
      for (const [at, uploaded] of first.uploaded.entries()) first.batches[at].done(uploaded);
    }
  }
}

/** The storage thread takes the memory of an upload away, and the batches are still needed here. */
function join(batches: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(Buffer.allocUnsafeSlow(lengthOf(batches)).buffer);
  copyPieces(batches, bytes, 0);
  return bytes;
}
