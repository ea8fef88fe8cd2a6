import { lengthOf } from '../../../base/byte-pieces.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { Random } from '../../../base/random.js';
import { PARTS_FOLDER } from '../../../journal/tiering/object-names.js';
import { checksum } from '../../../storage/checksum.js';
import {
  ObjectError,
  type ObjectPage,
  type ObjectRange,
  type ObjectStore,
  type RemoteStorage,
  type StoredObject,
} from '../../../storage/objects/ports.js';
import type { AskCatalogue } from './claims.js';
import { DiskCache } from './disk-cache.js';
import { Gate } from './gate.js';
import type { StorageConfig } from './orders.js';
import { Ownership } from './ownership.js';
import { RangeLoader } from './range-loader.js';
import { type AskOtherNodes, SharingCheck } from './sharing.js';
import type { StorageStatus } from './status.js';
import { StoreHealth } from './store-health.js';
import { type Call, isFaultOfObject, StoreRequests } from './store-requests.js';

const UPLOADS_MAX = 8;
const UPLOAD_BYTES_MAX = 128 * 2 ** 20;
/** An upload that has waited this long is refused, because too little of its call's time is left to finish it. */
const UPLOAD_WAIT_MS_MAX = 60_000;
/** Whole objects that are verified or read at once, and lists and removals. */
const WHOLE_READS_MAX = 4;
const SMALL_REQUESTS_MAX = 8;
const READ_BYTES_MAX = 256 * 2 ** 20;
/** The objects with records. A checkpoint renews no claim, because a renewal changes the catalogue and so causes the next checkpoint. */
const RECORD_OBJECT = /^(parts|direct)\//;

export interface GuardedStorageOptions {
  /** The engine in force. It rejects with an ObjectError if it cannot be opened. */
  readonly store: () => Promise<ObjectStore>;
  readonly limits: () => Omit<StorageConfig, 'store'>;
  readonly cacheDirectory: string;
  readonly freeBytes: () => number | null;
  readonly askOtherNodes: AskOtherNodes;
  /** Without it, the store is not guarded against copies of the data directory. */
  readonly askCatalogue?: AskCatalogue | undefined;
  /** Called whenever `ownership.mayEvict` may have changed. */
  readonly onOwnerChecked?: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** The remote storage of a node, on the storage thread: an engine with limits, deadlines, verification, a cache and the check of its owner. */
export class GuardedStorage implements Omit<RemoteStorage, 'settleMs'> {
  readonly ownership: Ownership;
  readonly #sharing: SharingCheck;
  readonly #health: StoreHealth;
  readonly #requests: StoreRequests;
  readonly #cache: DiskCache;
  readonly #loader: RangeLoader;
  readonly #uploads = new Gate(UPLOADS_MAX, UPLOAD_BYTES_MAX);
  readonly #wholeReads = new Gate(WHOLE_READS_MAX);
  readonly #small = new Gate(SMALL_REQUESTS_MAX);

  constructor(options: GuardedStorageOptions) {
    const {
      store,
      limits,
      cacheDirectory,
      freeBytes,
      askOtherNodes,
      askCatalogue,
      onOwnerChecked = () => {},
      clock,
      random,
      log,
    } = options;
    this.#health = new StoreHealth(clock, log);
    this.#requests = new StoreRequests({ store, timeoutMs: () => limits().requestTimeoutMs, health: this.#health, clock, random });
    this.#cache = new DiskCache({ directory: cacheDirectory, limits, freeBytes, clock, log });
    this.#loader = new RangeLoader(this.#requests, this.#health, this.#cache);
    this.ownership = new Ownership({ requests: this.#requests, askCatalogue, clock, random, log, onChecked: onOwnerChecked });
    this.#sharing = new SharingCheck(askOtherNodes, clock, log);
  }

  status(): Omit<StorageStatus, 'url' | 'engine'> {
    const { failure, lastFault, badObjects } = this.#health;
    const { hasChecked } = this.ownership;
    const foreign = this.ownership.foreign ?? this.#sharing.fault;
    return {
      state: failure !== null ? 'failing' : foreign !== null ? 'foreign' : hasChecked ? 'ok' : 'starting',
      lastFault: failure ?? foreign ?? lastFault,
      badObjects,
      ...this.#requests.counts,
      cacheBytes: this.#cache.bytes,
      cacheHits: this.#loader.hits,
      cacheMisses: this.#loader.misses,
    };
  }

  /** Call it once a second. */
  tick(): void {
    this.#health.tick();
    this.#requests.tick();
    this.#cache.tick();
    this.ownership.tick();
  }

  /** @param onExtended is called when progress has moved the deadline. `verify` and `read` have it too. */
  upload(name: string, pieces: readonly Uint8Array[], onExtended?: () => void): Promise<StoredObject> {
    const call = this.#requests.beginTransfer('upload', onExtended);
    const bytes = lengthOf(pieces);
    return this.#uploads.run(bytes, UPLOAD_WAIT_MS_MAX, async () => {
      await this.ownership.confirm();
      if (!this.#sharing.isDue) this.#refuseIfUnshared();
      const object = { name, bytes, checksum: pieces.reduce((sum, piece) => checksum(piece, 0, piece.length, sum), 0) };
      await this.#requests.once(call, (store, signal) => store.put(name, pieces, signal), bytes);
      await this.#compare(call, object, (why) => new ObjectError('damaged', `an upload did not read back as written: ${why}`));
      this.#requests.succeed(call);
      if (RECORD_OBJECT.test(name)) this.ownership.onRecordsUploaded();
      // A copy that has taken the store meanwhile would delete the object, so it must not enter the manifest.
      if (name.startsWith(PARTS_FOLDER)) await this.ownership.confirmClaim();
      await this.#sharing.onUploaded(name);
      // If the removal fails, the collector finds the object as an orphan.
      if (this.#sharing.fault !== null) await this.remove(name).catch(() => {});
      this.#refuseIfUnshared();
      return object;
    });
  }

  has(name: string): Promise<boolean> {
    return this.#run(this.#small, this.#requests.begin('list'), (call) =>
      this.#requests.retrying(call, async (store, signal) => (await store.head(name, signal)) !== null),
    );
  }

  async load(range: ObjectRange): Promise<Uint8Array> {
    try {
      const bytes = await this.#loader.load(range);
      this.#health.onRangeLoaded(range.name, range.offset);
      return bytes;
    } catch (error) {
      if (isFaultOfObject(error)) this.#health.onBadObject(range.name, range.offset, error);
      throw error;
    }
  }

  async verify(object: StoredObject, onExtended?: () => void): Promise<void> {
    try {
      await this.#run(this.#wholeReads, this.#requests.beginTransfer('read', onExtended), (call) =>
        this.#compare(call, object, (why, fault) => new ObjectError(fault, why)),
      );
      this.#health.forget(object.name);
    } catch (error) {
      if (isFaultOfObject(error)) this.#health.onBadObject(object.name, null, error);
      throw error;
    }
  }

  read(name: string, onExtended?: () => void): Promise<Uint8Array | null> {
    return this.#run(this.#wholeReads, this.#requests.beginTransfer('read', onExtended), (call) =>
      this.#requests.retrying(call, (store, signal) => readWholeObject(store, name, signal)),
    );
  }

  list(folder: string, next: string | null): Promise<ObjectPage> {
    return this.#run(this.#small, this.#requests.begin('list'), (call) =>
      this.#requests.retrying(call, (store, signal) => store.list(folder, next, signal)),
    );
  }

  remove(name: string): Promise<void> {
    return this.#run(this.#small, this.#requests.begin('remove'), async (call) => {
      await this.ownership.confirm();
      if (name.startsWith(PARTS_FOLDER)) await this.ownership.confirmClaim();
      await this.#requests.once(call, (store, signal) => store.delete(name, signal));
      this.#cache.dropObject(name);
      this.#health.forget(name);
    });
  }

  #refuseIfUnshared(): void {
    const { fault } = this.#sharing;
    if (fault === null) return;
    this.#requests.counts.failures.foreign += 1;
    throw new ObjectError('foreign', fault.message);
  }

  #run<Result>(gate: Gate, call: Call, task: (call: Call) => Promise<Result>): Promise<Result> {
    return gate.run(0, this.#requests.timeLeftMs(call), async () => {
      const result = await task(call);
      this.#requests.succeed(call);
      return result;
    });
  }

  /** Streams the whole object from the store, and rejects unless it has the given length and checksum. */
  #compare(call: Call, object: StoredObject, errorOf: (why: string, fault: 'missing' | 'damaged') => ObjectError): Promise<void> {
    const { name } = object;
    return this.#requests.retrying(call, async (store, signal) => {
      let bytes = 0;
      let sum = 0;
      const take = (piece: Uint8Array): void => {
        bytes += piece.length;
        sum = checksum(piece, 0, piece.length, sum);
      };
      if (!(await getIfThere(store, name, take, signal))) throw errorOf(`the object ${name} does not exist`, 'missing');
      if (bytes !== object.bytes) throw errorOf(`the object ${name} has ${bytes} bytes instead of ${object.bytes}`, 'damaged');
      if (sum !== object.checksum >>> 0) throw errorOf(`the object ${name} does not match its checksum`, 'damaged');
    });
  }
}

/** @returns false if the object does not exist. */
async function getIfThere(store: ObjectStore, name: string, take: (piece: Uint8Array) => void, signal: AbortSignal): Promise<boolean> {
  try {
    await store.get(name, null, take, signal);
    return true;
  } catch (error) {
    if (error instanceof ObjectError && error.fault === 'missing') return false;
    throw error;
  }
}

/** @returns null if the object does not exist. */
export async function readWholeObject(store: ObjectStore, name: string, signal: AbortSignal): Promise<Uint8Array | null> {
  const pieces: Uint8Array[] = [];
  let length = 0;
  const take = (piece: Uint8Array): void => {
    length += piece.length;
    if (length <= READ_BYTES_MAX) pieces.push(piece);
  };
  if (!(await getIfThere(store, name, take, signal))) return null;
  if (length > READ_BYTES_MAX) throw new ObjectError('damaged', `the object ${name} is too long to be read whole`);
  const bytes = new Uint8Array(length);
  let filled = 0;
  for (const piece of pieces) {
    bytes.set(piece, filled);
    filled += piece.length;
  }
  return bytes;
}
