import { checksum } from '../../../../src/storage/checksum.js';
import {
  ObjectError,
  type ObjectPage,
  type ObjectRange,
  type RemoteStorage,
  type StoredObject,
} from '../../../../src/storage/objects/ports.js';
import type { StoreFault } from '../plan.js';
import { Actor, type Scheduler } from '../scheduler.js';
import type { StoreHistory } from './store-history.js';

/** The usual time of a request or an answer on its way. Each has a time of its own, so answers come in any order. */
const WAY_MS = 8;
/** A slow store takes up to so long for each way, which is longer than the grace periods. */
const SLOW_MS_MAX = 4000;
/** A request that its sender has given up arrives up to so much later. */
const LATE_MS_MAX = 4000;
const TIMEOUT_MS = 150;
const PAGE_OBJECTS = 5;

interface Content {
  readonly bytes: Buffer;
  readonly modifiedMs: number;
}

/** The remote store that all nodes share, and its faults. A request that was sent takes effect even if its thread has ended meanwhile. */
export class Bucket {
  readonly #actor: Actor;
  readonly #history: StoreHistory;
  readonly #objects = new Map<string, Content>();
  readonly #faultEndsMs: Record<StoreFault, number> = { 'store-away': 0, 'store-slow': 0, 'store-flaky': 0 };
  /** When the last request that is slow or late will have arrived. */
  #calmMs = 0;

  constructor(scheduler: Scheduler, history: StoreHistory) {
    this.#actor = new Actor(scheduler, 'store');
    this.#history = history;
  }

  get isHealthy(): boolean {
    return this.#actor.nowMs >= this.#calmMs;
  }

  begin(fault: StoreFault, forMs: number): void {
    this.#faultEndsMs[fault] = Math.max(this.#faultEndsMs[fault], this.#actor.nowMs + forMs);
    this.#calmMs = Math.max(this.#calmMs, this.#faultEndsMs[fault]);
  }

  /** The store as one thread sees it. Answers are events of that thread, so they wait while it is paused and are lost when it has ended. */
  remoteOf(thread: Actor): RemoteStorage {
    return {
      settleMs: 0,
      upload: (name, pieces) => this.#upload(thread, name, Buffer.concat(pieces)),
      load: (range) => this.#request(thread, `GET ${range.name} at ${range.offset}`, () => this.#load(range)),
      verify: (object) => this.#request(thread, `GET ${object.name}`, () => this.#verify(object)),
      read: (name) => this.#request(thread, `GET ${name}`, () => (this.#objects.has(name) ? new Uint8Array(this.#bytesOf(name)) : null)),
      list: (folder, next) => this.#request(thread, `LIST ${folder}`, () => this.#list(folder, next ?? '')),
      remove: (name) => this.#request(thread, `DELETE ${name}`, () => this.#delete(name)),
    };
  }

  async #upload(thread: Actor, name: string, bytes: Buffer): Promise<StoredObject> {
    const life = this.#history.lifeOf(name);
    const object = { name, bytes: bytes.length, checksum: checksum(bytes, 0, bytes.length) };
    life.uploads += 1;
    await this.#request(thread, `PUT ${name}`, () => {
      this.#objects.set(name, { bytes, modifiedMs: this.#actor.scheduler.nowMs() });
      life.storedMs = this.#actor.nowMs;
    });
    await this.#request(thread, `GET ${name}`, () => this.#verify(object));
    life.verifiedChecksum = object.checksum;
    return object;
  }

  #load({ name, offset, length, checksum: expected }: ObjectRange): Uint8Array {
    const bytes = new Uint8Array(this.#bytesOf(name).subarray(offset, offset + length));
    if (checksum(bytes, 0, bytes.length) !== expected) throw new Error(`a reader has a wrong checksum for ${name} at ${offset}`);
    this.#history.loads += 1;
    return bytes;
  }

  #verify({ name, checksum: expected }: StoredObject): void {
    const bytes = this.#bytesOf(name);
    if (checksum(bytes, 0, bytes.length) !== expected) throw new ObjectError('damaged', `the object ${name} does not match its checksum`);
  }

  #list(folder: string, after: string): ObjectPage {
    const objects = [...this.#objects]
      .filter(([name]) => name > after && name.startsWith(folder) && !name.includes('/', folder.length))
      .map(([name, { bytes, modifiedMs }]) => ({ name, bytes: bytes.length, modifiedMs }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    return { objects: objects.slice(0, PAGE_OBJECTS), next: objects.length > PAGE_OBJECTS ? objects[PAGE_OBJECTS - 1].name : null };
  }

  #delete(name: string): void {
    if (this.#objects.delete(name)) this.#history.lifeOf(name).deletedMs = this.#actor.nowMs;
  }

  #bytesOf(name: string): Buffer {
    const content = this.#objects.get(name);
    if (content === undefined) throw new ObjectError('missing', `the object ${name} does not exist`);
    return content.bytes;
  }

  /** @param work what the store does when the request arrives. It throws an ObjectError to refuse. */
  #request<Result>(thread: Actor, what: string, work: () => Result): Promise<Result> {
    const store = this.#actor;
    const { random, scheduler } = store;
    const isGivenUp = this.#has('store-flaky') && random.below(2) === 0;
    return new Promise((resolve, reject) => {
      const answer = (settle: () => void): void => void (isGivenUp || thread.after(this.#wayMs(), settle));
      if (isGivenUp) thread.after(store.around(TIMEOUT_MS), () => reject(new ObjectError('timeout', 'the store did not answer')));
      store.after(isGivenUp && random.below(2) === 0 ? this.#longWayMs(LATE_MS_MAX) : this.#wayMs(), () => {
        try {
          if (this.#has('store-away')) throw new ObjectError('unavailable', 'the store is away');
          const result = work();
          scheduler.trace?.(`store: ${what} by ${thread.name}${isGivenUp ? ', which has given up' : ''}`);
          answer(() => resolve(result));
        } catch (error) {
          if (!(error instanceof ObjectError)) throw error;
          scheduler.trace?.(`store: ${what} by ${thread.name} fails: ${error.message}`);
          answer(() => reject(error));
        }
      });
    });
  }

  #wayMs(): number {
    return this.#has('store-slow') ? this.#longWayMs(SLOW_MS_MAX) : this.#actor.around(WAY_MS);
  }

  #longWayMs(msMax: number): number {
    const wayMs = this.#actor.random.nextFraction() ** 2 * msMax;
    this.#calmMs = Math.max(this.#calmMs, this.#actor.nowMs + wayMs);
    return wayMs;
  }

  #has(fault: StoreFault): boolean {
    return this.#actor.nowMs < this.#faultEndsMs[fault];
  }
}
