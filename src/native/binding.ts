import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BrokerError } from '../base/errors.js';
import type { NativeArrivals, NativeTlsContext, NativeTlsOptions } from './arrivals.js';

/*
  The only import of native-bindings: finds the binary, checks that it is what it should be, and gives it a type.
  Whether the numbers that C++ and TypeScript share are equal is checked with `checkLayout` by whoever has the numbers.
*/

/** Arrays that JS and the reactor share, and the two calls by which it asks JS. See native-bindings/src/reactor.h. */
export interface ReactorConfig {
  readonly arena: Uint8Array;
  readonly rows: Int32Array;
  readonly activity: Int32Array;
  readonly traffic: Float64Array;
  readonly counters: Float64Array;
  readonly generations: Int32Array;
  readonly commands: Int32Array;
  readonly scratch: Uint8Array;
  /** Output of virtual connections, while `onVirtual` runs. */
  readonly window: Uint8Array;
  readonly virtualRows: Int32Array;
  /** @returns the number of commands written. */
  readonly onTurn: (rowCount: number) => number;
  readonly onVirtual: (rowCount: number) => void;
}

export type NativeConnectionOptions = [
  framing: number,
  gated: boolean,
  frameBytesMax: number,
  highMarkBytes: number,
  lowMarkBytes: number,
  outputBytesMax: number,
];

/** Every method checks its arguments and throws; after `close` every one of them does nothing. */
export interface NativeReactor {
  start(): void;
  close(): void;
  submit(commandCount: number): void;
  drain(commandCount: number, flush: boolean): void;
  adopt(descriptor: number, ...options: NativeConnectionOptions): number | undefined;
  /** Takes a socket from the arrivals. `early` is input that was read from it already; it is changed in place. */
  adoptArrival(
    arrivals: NativeArrivals,
    descriptor: number,
    isWebSocket: boolean,
    early: Uint8Array,
    ...options: NativeConnectionOptions
  ): number | undefined;
  /** Gives up a gated connection after its first frame. @returns the token for `attach`, or 0 if the connection must stay. */
  detach(connection: number, frame: Uint8Array): number | undefined;
  /** Takes a connection that any reactor of the process has detached. @returns -1 if the token was taken before. */
  attach(token: number, ...options: NativeConnectionOptions): number | undefined;
  closeDetached(token: number): void;
  connect(address: string, isV6: boolean, port: number, localAddress: string, ...options: NativeConnectionOptions): number | undefined;
  openVirtual(...options: NativeConnectionOptions): number | undefined;
  pushVirtual(connection: number, bytes: Uint8Array): boolean | undefined;
  serveVirtual(): void;
  acknowledgeOutput(connection: number, bytes: number): void;
  closeVirtual(connection: number, reason: number): void;
  setList(list: number, connections: Int32Array, count: number): void;
  registerSpace(bytes: Uint8Array): number | undefined;
  unregisterSpace(space: number): void;
  internTopic(bytes: Uint8Array): number | undefined;
  topicName(topic: number): string | undefined;
  /** Fills the ticks. @returns how many topics there are. */
  topicTicks(first: number, ticks: Int32Array): number | undefined;
  /** Address and port; '' and 0 without a socket. */
  peerOf(connection: number): [string, number] | undefined;
  /** Payloads with the same key must have the same bytes. */
  takesPayload(connection: number, payload: Uint8Array, key: number): boolean | undefined;
  sendPayload(connection: number, payload: Uint8Array, key: number): void;
  /** Each part is an array of bytes, or a descriptor followed by the positions and lengths of its ranges. */
  sendWithFiles(connection: number, parts: readonly (Uint8Array | number | Float64Array)[]): void;
  outputBytesOf(connection: number): number | undefined;
  /** The bytes that the kernel still holds, and those that the peer has confirmed. Undefined unless the connection has a TCP socket. */
  sendProgressOf(connection: number): readonly [open: number, confirmed: number, roundTripMs: number] | undefined;
  setFrameLimit(connection: number, frameBytesMax: number): void;
  /** Lets a connection read the rest of the long frame for which it asked. */
  grantInput(connection: number): void;
  /** These bytes of the arena without a copy, if they are most of a huge frame of this batch. It works once for each frame. */
  takeHugeFrame(from: number, to: number): ArrayBuffer | undefined;
  isPaused(connection: number): boolean | undefined;
  /** Bytes of memory that the output of all connections may take. */
  setOutputBudget(bytes: number): void;
  /** Closes stalled connections while output is short of memory, and returns unused pages to the system. Called every 100 ms. */
  maintain(): void;
  /** 100 ms ticks since it was made. */
  tick(): number | undefined;
}

export interface NativeListening {
  /** @returns the listener's number or -errno, and the port. */
  listen(address: string, isV6: boolean, port: number, tag: number): [number, number] | undefined;
  /** @returns the listener's number or -errno. */
  listenUnix(path: string, mode: number, tag: number): number | undefined;
  closeListener(listener: number): void;
  /** Descriptors were freed: accept again without waiting for the next try. */
  retry(): void;
  close(): void;
}

/** Writes parts of memory to the same place of a file, and flushes them. */
export interface NativeFlushedFile {
  /** One at a time. */
  write(from: number, length: number): void;
  /** On this thread. @returns the number of an error; 0: it is on the disk. */
  writeNow(from: number, length: number): number;
  /** Nobody hears any more of a write that is under way. */
  close(): void;
}

export interface NativeWaker {
  close(): void;
}

export interface NativeBinding {
  readonly Reactor: new (config: ReactorConfig) => NativeReactor;
  readonly Acceptor: new (
    descriptors: Int32Array,
    counters: Float64Array,
    onAccepted: (tag: number, count: number) => void,
  ) => NativeListening;
  /** The file gets room for all of the memory. @param onWritten with errno; 0: it is on the disk. @throws Error without that room. */
  readonly FlushedFile: new (
    descriptor: number,
    memory: Uint8Array,
    onWritten: (errno: number) => void,
  ) => NativeFlushedFile;
  /** Calls `onWoken` from this thread's event loop after `wakeCell` of any thread. Several wake-ups may come as one. */
  readonly Waker: new (
    cells: Int32Array,
    cell: number,
    onWoken: () => void,
  ) => NativeWaker;
  wakeCell(cells: Int32Array, cell: number): void;
  readonly Arrivals: new (ready: Int32Array, onReady: (count: number) => void) => NativeArrivals;
  /** Whether the process exports OpenSSL 3, which native TLS needs. */
  readonly hasOpenSsl: boolean;
  /** @throws Error with OpenSSL's reason. */
  createTlsContext(options: NativeTlsOptions): NativeTlsContext;
  /** Returns the descriptors of two connected sockets, which the caller owns. @throws Error if the system has no room for them. */
  openSocketPair(): [number, number];
  readonly layout: Readonly<Record<string, number>>;
  /** CRC-32C of the bytes, or of those from `from` to before `to`, continuing from `seed` (0 at the start). */
  crc32c(bytes: Uint8Array, seed: number, from?: number, to?: number): number;
  /** The same without the processor's instruction. */
  crc32cByTable(bytes: Uint8Array, seed: number): number;
  /**
   * Records of a Kafka batch that differ in their offset and value alone, written to `target` from `at` on, which has room for them.
   * @param headers encoded, with their count in front. @param places offset and length of each value in `source`.
   * @param facts how many, and the deltas of time and first offset. @returns where the next record goes.
   */
  writeRecords(
    target: Uint8Array,
    at: number,
    key: Uint8Array,
    headers: Uint8Array,
    source: Uint8Array,
    places: Int32Array,
    facts: Float64Array,
  ): number;
  /** Writes the checksums of records into their batch. src/journal/batch/deferred-checksums.ts describes the places. */
  writeChecksums(batch: Uint8Array, places: Int32Array, count: number): void;
  /** Checks an entry in its file, and copies its headers to `outline`. @returns their bytes; 0 if it is damaged or not in the page cache. */
  outlineEntry(descriptor: number, from: number, length: number, outline: Uint8Array): number;
  /** Reads what the page cache has. @returns how many bytes; null if the disk has to be waited for; 0 after an error, or where the kernel cannot tell. */
  readCached(descriptor: number, target: Uint8Array, from: number): number | null;
  /** Brings bytes of a file into the page cache, on another thread. Never rejects. @param ranges from, to, from, to, ... */
  prefetch(descriptor: number, ranges: Float64Array): Promise<void>;
  /** Sets the soft limit of open descriptors to the hard one. @returns the limit. */
  raiseDescriptorLimit(): number;
  closeDescriptor(descriptor: number): void;
  /** @returns another number for the same open file, or -errno. */
  duplicateDescriptor(descriptor: number): number;
  /** At once: no thread is ended, nothing is written any more. */
  endProcess(exitCode: number): never;
  /**
   * How long this thread may keep a core from one that wakes up: 100,000 to 100,000,000 ns, or 0 for the kernel's default.
   * @returns what is in force, 0 where the kernel has one slice for all (Linux before 6.12).
   */
  setThreadSlice(nanoseconds: number): number;
  /** Gives the system the pages that any thread has freed. A thread that allocates waits while its own are looked at. */
  releaseFreeMemory(): void;
  /** From now on every large block that any thread frees goes back to the system at once. Allocating such blocks becomes slower. */
  releaseLargeBlocksAtOnce(): void;
  /** An ordinary buffer over the same memory, which the caller must keep alive. Undefined if the runtime does not allow it. */
  aliasOf(bytes: Uint8Array): ArrayBuffer | undefined;
  /** Sends to a Unix socket without blocking. @param address a path, or `@` and an abstract name. @returns 0 or -errno. */
  sendDatagram(address: Uint8Array, bytes: Uint8Array): number;
}

export interface NativeUnavailable {
  /** Why, as a sentence without its full stop. */
  readonly unavailable: string;
}

const BINARY = `robustmq-napi8-${process.arch}.node`;
const FUNCTIONS = [
  ...['Reactor', 'Acceptor', 'FlushedFile', 'Waker', 'wakeCell'],
  ...['crc32c', 'crc32cByTable', 'raiseDescriptorLimit', 'closeDescriptor', 'duplicateDescriptor'],
  ...['endProcess', 'setThreadSlice', 'releaseFreeMemory', 'writeRecords', 'readCached', 'prefetch', 'outlineEntry'],
  'writeChecksums',
  'releaseLargeBlocksAtOnce',
  'aliasOf',
  'sendDatagram',
  'Arrivals',
  'createTlsContext',
  'openSocketPair',
];

/** The addon, or why there is none. Loading it again gives the same. */
export function loadNative(): NativeBinding | NativeUnavailable {
  if (process.platform !== 'linux') return { unavailable: `The native data plane needs Linux, but the platform is ${process.platform}` };
  const here = fileURLToPath(import.meta.url);
  const path = findBinary(dirname(here));
  if (path === null) return { unavailable: 'The native data plane is not built: run `node native-bindings/build.mjs`' };
  let loaded: unknown;
  try {
    loaded = createRequire(here)(path);
  } catch (error) {
    return { unavailable: `The native data plane failed to load: ${error instanceof Error ? error.message : String(error)}` };
  }
  return isBinding(loaded) ? loaded : { unavailable: `The native data plane at ${path} was built for a different version` };
}

/** @throws BrokerError if a number that TypeScript uses is another one in C++, or missing there. */
export function checkLayout(binding: NativeBinding, expected: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(expected)) {
    const native = binding.layout[name];
    if (native === value) continue;
    throw new BrokerError('RMQ-1007', `: ${name} is ${value} in TypeScript and ${native ?? 'missing'} in the native binary`);
  }
}

/** The compiled tree may stand at any depth below the repository (dist, a test's own folder). */
function findBinary(from: string): string | null {
  for (let folder = from; ; folder = dirname(folder)) {
    const path = join(folder, 'native-bindings', 'build', BINARY);
    if (existsSync(path)) return path;
    if (folder === dirname(folder)) return null;
  }
}

function isBinding(value: unknown): value is NativeBinding {
  if (typeof value !== 'object' || value === null) return false;
  return FUNCTIONS.every((name) => typeof Reflect.get(value, name) === 'function') && typeof Reflect.get(value, 'layout') === 'object';
}
