import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '../../../../src/base/clock.js';
import { RecordingLogger } from '../../../../src/base/logger.js';
import type { AskCatalogue } from '../../../../src/runtime/serving/storage/claims.js';
import { GuardedStorage } from '../../../../src/runtime/serving/storage/guarded-storage.js';
import type { RequestKind } from '../../../../src/runtime/serving/storage/status.js';
import { checksum } from '../../../../src/storage/checksum.js';
import { type ByteRange, ObjectError, type ObjectRange, type ObjectStore } from '../../../../src/storage/objects/ports.js';

export const KIB = 1024;
export const MIB: number = 2 ** 20;
export const PAGE_BYTES: number = 64 * KIB;
const PIECE_BYTES = 48 * KIB;

export interface Request {
  readonly kind: RequestKind;
  readonly name: string;
  readonly range: ByteRange | null;
  readonly signal: AbortSignal;
}

/** A store in memory. Tests give it faults through its hooks. */
export class FaultyStore implements ObjectStore {
  readonly engine = 's3';
  readonly settleMs = 0;
  readonly objects: Map<string, Uint8Array> = new Map();
  readonly requests: Request[] = [];
  /** Runs before each request, and may throw or wait. */
  onRequest: (request: Request) => unknown = () => {};
  /** Runs before each piece of an answer, and may throw, wait or change it. */
  onPiece: (piece: Uint8Array, position: number) => unknown = () => {};
  losesPuts = false;
  /** Reports progress of the latest put. */
  onSent: (() => void) | undefined;

  async put(name: string, pieces: readonly Uint8Array[], signal: AbortSignal, onSent?: () => void): Promise<void> {
    this.onSent = onSent;
    await this.#begin('put', name, signal);
    if (!this.losesPuts) this.objects.set(name, Buffer.concat(pieces));
  }

  async create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean> {
    await this.#begin('create', name, signal);
    if (this.objects.has(name)) return false;
    this.objects.set(name, bytes);
    return true;
  }

  async get(name: string, range: ByteRange | null, take: (piece: Uint8Array) => void, signal: AbortSignal): Promise<void> {
    await this.#begin('get', name, signal, range);
    const bytes = this.objects.get(name);
    if (bytes === undefined) throw new ObjectError('missing', `no object ${name}`);
    const end = range === null ? bytes.length : range.offset + range.length;
    if (end > bytes.length) throw new ObjectError('damaged', `${name} is too short`);
    for (let position = range?.offset ?? 0; position < end; position += PIECE_BYTES) {
      const piece = new Uint8Array(bytes.subarray(position, Math.min(end, position + PIECE_BYTES)));
      if (!name.startsWith('identity/')) await this.onPiece(piece, position);
      take(piece);
    }
  }

  head(): Promise<null> {
    throw new Error('the storage thread sends no HEAD');
  }

  async list(folder: string, _next: string | null, signal: AbortSignal): ReturnType<ObjectStore['list']> {
    await this.#begin('list', folder, signal);
    const found = [...this.objects].filter(([name]) => name.startsWith(folder));
    return { objects: found.map(([name, { length }]) => ({ name, bytes: length, modifiedMs: 0 })), next: null };
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    await this.#begin('delete', name, signal);
    this.objects.delete(name);
  }

  close(): void {}

  count(kind: RequestKind): number {
    return this.requests.filter((request) => request.kind === kind).length;
  }

  async #begin(kind: RequestKind, name: string, signal: AbortSignal, range: ByteRange | null = null): Promise<void> {
    const request = { kind, name, range, signal };
    this.requests.push(request);
    await this.onRequest(request);
  }
}

/** A request that is never answered. */
export async function hang({ signal }: Request): Promise<never> {
  await once(signal, 'abort');
  throw new ObjectError('timeout', 'aborted');
}

/** Lets everything run that waits only for promises. */
export async function settle(): Promise<void> {
  await nextTurn();
}

/** The storage of one node over a store in memory, with a real cache folder and a disk whose free space the test sets. */
export class StorageRig {
  readonly clock: ManualClock = new ManualClock();
  readonly log: RecordingLogger = new RecordingLogger();
  readonly limits: { requestTimeoutMs: number; cacheBytes: number; freeBytesMin: number } = {
    requestTimeoutMs: 30_000,
    cacheBytes: 256 * MIB,
    freeBytesMin: 0,
  };
  readonly store: FaultyStore;
  readonly storage: GuardedStorage;
  readonly cacheDirectory: string;
  /** The space that the cache's files and the free space have together. */
  diskBytes: number = 2 ** 40;
  /** The stores of the other nodes that answer, by the name of the node. */
  readonly otherStores: Map<string, FaultyStore> = new Map();

  constructor(
    context: TestContext,
    store: FaultyStore = new FaultyStore(),
    clusterId: string | null = 'ours',
    askCatalogue?: AskCatalogue,
  ) {
    const folder = mkdtempSync(join(tmpdir(), 'robustmq-cache-'));
    context.after(() => rmSync(folder, { recursive: true, force: true }));
    this.store = store;
    this.cacheDirectory = join(folder, 'cache');
    this.storage = new GuardedStorage({
      store: async () => store,
      limits: () => this.limits,
      askOtherNodes: async (name) => {
        const nodesWith = (has: boolean) =>
          [...this.otherStores].filter(([, { objects }]) => objects.has(name) === has).map(([node]) => node);
        return { seenBy: nodesWith(true), missedBy: nodesWith(false) };
      },
      askCatalogue,
      cacheDirectory: this.cacheDirectory,
      freeBytes: () => (this.diskBytes === 2 ** 40 ? this.diskBytes : this.diskBytes - this.bytesOnDisk()),
      clock: this.clock,
      random: { nextU32: () => randomBytes(4).readUInt32BE(), below: () => 0, nextFraction: () => 0 },
      log: this.log,
    });
    this.storage.ownership.clusterId = clusterId;
  }

  /** Puts an object of random bytes straight into the store. */
  add(name: string, length: number): Buffer {
    const bytes = randomBytes(length);
    this.store.objects.set(name, Buffer.from(bytes));
    return bytes;
  }

  async elapse(milliseconds: number): Promise<void> {
    this.clock.advance(milliseconds);
    this.storage.tick();
    await settle();
  }

  bytesOnDisk(): number {
    const files = existsSync(this.cacheDirectory) ? readdirSync(this.cacheDirectory) : [];
    return files.reduce((sum, file) => sum + statSync(join(this.cacheDirectory, file)).size, 0);
  }
}

export function rangeOf(name: string, bytes: Uint8Array, offset: number, length: number = PAGE_BYTES): ObjectRange {
  return { name, offset, length, checksum: checksum(bytes, offset, offset + length), aheadTo: bytes.length };
}
