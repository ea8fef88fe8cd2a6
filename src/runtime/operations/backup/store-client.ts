import { SystemClock } from '../../../base/clock.js';
import { SILENT_LOGGER } from '../../../base/logger.js';
import { SystemRandom } from '../../../base/random.js';
import type { RemoteSettings } from '../../../settings/storage-schema.js';
import { openObjectStore } from '../../../storage/objects/open-store.js';
import type { ByteRange, ObjectStore } from '../../../storage/objects/ports.js';
import { ObjectError } from '../../../storage/objects/ports.js';
import { storeOptionsOf } from '../../serving/storage/config.js';
import { readWholeObject } from '../../serving/storage/guarded-storage.js';
import { StoreHealth } from '../../serving/storage/store-health.js';
import { type Attempt, StoreRequests } from '../../serving/storage/store-requests.js';

/** An object store for a command, with the broker's deadlines and retries. It does not claim the store. Calls reject with an ObjectError. */
export class StoreClient {
  readonly #store: ObjectStore;
  readonly #requests: StoreRequests;

  static async open(remote: RemoteSettings): Promise<StoreClient> {
    return new StoreClient(await openObjectStore(storeOptionsOf(remote)), remote.request_timeout);
  }

  private constructor(store: ObjectStore, timeoutMs: number) {
    const clock = new SystemClock();
    const health = new StoreHealth(clock, SILENT_LOGGER);
    this.#store = store;
    this.#requests = new StoreRequests({ store: async () => store, timeoutMs: () => timeoutMs, health, clock, random: new SystemRandom() });
  }

  request<Result>(attempt: Attempt<Result>, bodyBytes = 0): Promise<Result> {
    return this.#requests.retrying(this.#requests.beginTransfer(bodyBytes > 0 ? 'upload' : 'read'), attempt, bodyBytes);
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.request((store, signal) => store.put(name, [bytes], signal), bytes.length);
  }

  /** Some stores accept damaged bytes, so the object is read back. */
  async putAndCompare(name: string, bytes: Uint8Array): Promise<void> {
    await this.put(name, bytes);
    const stored = await this.get(name);
    if (stored === null || Buffer.compare(stored, bytes) !== 0)
      throw new ObjectError('damaged', `the object ${name} did not read back as it was written`);
  }

  /** @returns null if the object does not exist. */
  get(name: string): Promise<Uint8Array | null> {
    return this.request((store, signal) => readWholeObject(store, name, signal));
  }

  getRange(name: string, range: ByteRange): Promise<Uint8Array> {
    return this.request(async (store, signal) => {
      const pieces: Uint8Array[] = [];
      await store.get(name, range, (piece) => pieces.push(Buffer.from(piece)), signal);
      return Buffer.concat(pieces);
    });
  }

  close(): void {
    this.#store.close();
  }
}
