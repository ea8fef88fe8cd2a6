import { randomUUID } from 'node:crypto';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { SystemClock } from '../../../base/clock.js';
import { SystemRandom } from '../../../base/random.js';
import { openObjectStore } from '../../../storage/objects/open-store.js';
import { ObjectError, type ObjectStore } from '../../../storage/objects/ports.js';
import { type ProbeResult, probeStore, type Sightings } from '../../../storage/objects/probe.js';
import { freeBytesOf } from '../../core/data-directory/free-space.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import type { ClaimAnswer, ClaimRequest } from './claim-record.js';
import { GuardedStorage } from './guarded-storage.js';
import {
  buffersOf,
  type StorageCall,
  type StorageConfig,
  type StorageHandOver,
  type StorageNotice,
  type StorageOrder,
  type StorageRequest,
  type StorageResponse,
} from './orders.js';
import { firstStatus } from './status.js';
import { objectErrorOf } from './store-requests.js';

const TICK_MS = 1000;
const PROBE_MS_MAX = 20_000;
/** The top folders of a store. Versions before 0.12 created them with the umask of the process. */
const TOP_FOLDERS = ['parts/', 'direct/', 'checkpoints/', 'claims/', 'identity/'];

/** The storage thread: it opens the engine, serves the ports of its callers, and reports to main. */
export class StorageHost {
  readonly #post: (notice: StorageNotice) => void;
  readonly #storage: GuardedStorage;
  readonly #log: PortLogger;
  readonly #callers = new Set<MessagePort>();
  /** A closed port. Memory that is transferred to it is freed at once, without waiting for a garbage collection. */
  readonly #sink: MessagePort = new MessageChannel().port1;
  /** The open questions to the other nodes, by the name of the object. */
  readonly #questions = new Map<string, (sightings: Sightings) => void>();
  /** The open requests to the catalogue, by their ids. */
  readonly #claimRequests = new Map<string, (answer: ClaimAnswer) => void>();
  /** The value that the callers were told last. */
  #mayEvict = false;
  #config: StorageConfig;
  /** Null until the engine is needed, and again after it could not be opened. */
  #store: Promise<ObjectStore> | null = null;
  #settleMs: number | null = null;
  #probing: Promise<readonly ProbeResult[]> | null = null;

  constructor({ config, cacheDirectory, clusterId, cells }: StorageHandOver, post: (notice: StorageNotice) => void) {
    this.#post = post;
    this.#config = config;
    this.#sink.close();
    this.#log = new PortLogger(post, new ThreadCells(cells));
    this.#storage = new GuardedStorage({
      store: () => this.#openStore(),
      limits: () => this.#config,
      cacheDirectory,
      freeBytes: () => freeBytesOf(dirname(cacheDirectory)),
      askOtherNodes: (name) => this.#askOtherNodes(name),
      askCatalogue: (request) => this.#askCatalogue(request),
      onOwnerChecked: () => this.#announceEviction(),
      clock: new SystemClock(),
      random: new SystemRandom(),
      log: this.#log,
    });
    this.#storage.ownership.clusterId = clusterId;
    setInterval(() => this.#tick(), TICK_MS);
    this.#tick();
  }

  onOrder(order: StorageOrder): void {
    switch (order.kind) {
      case 'caller':
        this.#serve(order.port);
        return;
      case 'config':
        this.#takeConfig(order.config);
        return;
      case 'cluster':
        this.#storage.ownership.clusterId = order.clusterId;
        this.#storage.ownership.tick();
        return;
      case 'sightings':
        this.#questions.get(order.name)?.(order.sightings);
        this.#questions.delete(order.name);
        return;
      case 'claim-answer':
        this.#claimRequests.get(order.id)?.(order.answer);
        this.#claimRequests.delete(order.id);
        return;
      case 'stop':
        // Nothing needs finishing: an object that no manifest names is an orphan, and the next start clears the cache.
        process.exit(0);
    }
  }

  #askOtherNodes(name: string): Promise<Sightings> {
    this.#post({ kind: 'ask-other-nodes', name });
    return new Promise((resolve) => this.#questions.set(name, resolve));
  }

  #askCatalogue(request: ClaimRequest): Promise<ClaimAnswer> {
    const id = randomUUID();
    this.#post({ kind: 'claim-request', id, request });
    return new Promise((resolve) => this.#claimRequests.set(id, resolve));
  }

  #announceEviction(): void {
    const { mayEvict } = this.#storage.ownership;
    if (mayEvict === this.#mayEvict) return;
    this.#mayEvict = mayEvict;
    for (const port of this.#callers) respond(port, { kind: 'eviction', mayEvict });
  }

  #tick(): void {
    this.#storage.tick();
    this.#announceEviction();
    this.#report();
  }

  #report(): void {
    this.#post({ kind: 'status', status: { ...firstStatus(this.#config.store.url), ...this.#storage.status() } });
  }

  #takeConfig(config: StorageConfig): void {
    const isSameStore = isDeepStrictEqual(config.store, this.#config.store);
    this.#config = config;
    if (isSameStore) return;
    this.#store?.then((store) => store.close()).catch(() => {}); // An engine that did not open has nothing to close.
    this.#store = null;
    this.#storage.ownership.checkSoon();
  }

  #openStore(): Promise<ObjectStore> {
    this.#store ??= this.#loadEngine().catch((error: unknown) => {
      this.#store = null;
      throw objectErrorOf(error);
    });
    return this.#store;
  }

  async #loadEngine(): Promise<ObjectStore> {
    const store = await openObjectStore(this.#config.store);
    this.#settleMs = store.settleMs;
    for (const folder of TOP_FOLDERS) void this.#makePrivate(store, folder);
    for (const port of this.#callers) respond(port, { kind: 'opened', settleMs: store.settleMs });
    return store;
  }

  /** A share may fix the modes of its files when it is mounted. Its objects must stay readable then. */
  async #makePrivate(store: ObjectStore, folder: string): Promise<void> {
    try {
      await store.makePrivate?.(folder, AbortSignal.timeout(this.#config.requestTimeoutMs));
    } catch (error) {
      if (!(error instanceof ObjectError)) throw error;
      if (error.fault === 'denied') this.#log.error('store.not-private', 'other accounts can read a folder of the store', { error });
    }
  }

  #serve(port: MessagePort): void {
    this.#callers.add(port);
    port.on('close', () => this.#callers.delete(port));
    port.on('message', (request: StorageRequest) => void this.#answer(port, request));
    respond(port, { kind: 'eviction', mayEvict: this.#mayEvict });
    if (this.#settleMs !== null) respond(port, { kind: 'opened', settleMs: this.#settleMs });
  }

  /** Any error but an ObjectError is a bug, and ends the thread. */
  async #answer(port: MessagePort, { id, call }: StorageRequest): Promise<void> {
    try {
      const result = await this.#perform(call, () => respond(port, { kind: 'extended', id }));
      respond(port, { kind: 'done', id, result }, result instanceof Uint8Array ? buffersOf([result]) : []);
    } catch (error) {
      if (!(error instanceof ObjectError)) throw error;
      respond(port, { kind: 'failed', id, fault: error.fault, message: error.message });
    }
    if (call.verb === 'upload') this.#sink.postMessage(null, buffersOf(call.pieces));
  }

  #perform(call: StorageCall, onExtended: () => void): Promise<unknown> {
    switch (call.verb) {
      case 'upload':
        return this.#storage.upload(call.name, call.pieces, onExtended);
      case 'load':
        return this.#storage.load(call.range);
      case 'verify':
        return this.#storage.verify(call.object, onExtended);
      case 'has':
        return this.#storage.has(call.name);
      case 'read':
        return this.#storage.read(call.name, onExtended);
      case 'list':
        return this.#storage.list(call.folder, call.next);
      case 'remove':
        return this.#storage.remove(call.name);
      case 'probe':
        return this.#probe();
    }
  }

  /** Callers that ask while a probe runs share its result. */
  #probe(): Promise<readonly ProbeResult[]> {
    this.#probing ??= this.#openStore()
      .then((store) => probeStore(store, { deadlineMs: PROBE_MS_MAX, askOtherNodes: (name) => this.#askOtherNodes(name) }))
      .finally(() => {
        this.#probing = null;
      });
    return this.#probing;
  }
}

function respond(port: MessagePort, response: StorageResponse, transfer: ArrayBuffer[] = []): void {
  port.postMessage(response, transfer);
}
