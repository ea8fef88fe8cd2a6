import { closeSync, constants, fdatasync, fstatSync, openSync, write, writeSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { loadNative, type NativeBinding, type NativeFlushedFile, type NativeUnavailable } from '../../native/binding.js';

/** Null: it is on the disk. */
type Written = (error: Error | null) => void;

/** A file whose content is in memory too, at the same places. */
export interface FlushedFile {
  /**
   * Writes this part of the memory and flushes it. One at a time. `done` comes later in any case.
   * @param mayBlock this thread may do it itself.
   */
  write(from: number, length: number, mayBlock: boolean, done: Written): void;
  /** Nothing is under way. */
  close(): void;
}

/** A disk that took longer is left to another thread for many times as long: nobody knows how long it takes next. */
const SLOW_MS = 5;
const SLOW_FACTOR = 50;

/** The file is made if it is not there, and has room for all of the memory. @throws Error of the system. */
export function openFlushedFile(path: string, memory: Uint8Array, native: NativeBinding | NativeUnavailable = loadNative()): FlushedFile {
  const descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT);
  try {
    return 'unavailable' in native ? new NodeFile(descriptor, memory) : new NativeFile(descriptor, memory, native);
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** One trip to another thread for both, or none. */
class NativeFile implements FlushedFile {
  readonly #descriptor: number;
  readonly #file: NativeFlushedFile;
  #done: Written = () => {};
  #beganMs = 0;
  #isSlowUntilMs = 0;

  constructor(descriptor: number, memory: Uint8Array, { FlushedFile: File }: NativeBinding) {
    this.#descriptor = descriptor;
    this.#file = new File(descriptor, memory, (errno) => this.#onWritten(errno));
  }

  write(from: number, length: number, mayBlock: boolean, done: Written): void {
    this.#done = done;
    this.#beganMs = performance.now();
    if (mayBlock && this.#beganMs >= this.#isSlowUntilMs) {
      const errno = this.#file.writeNow(from, length);
      setImmediate(() => this.#onWritten(errno)); // Who writes is told of nothing before it has ended its turn.
    } else this.#file.write(from, length);
  }

  close(): void {
    this.#file.close();
    closeSync(this.#descriptor);
  }

  #onWritten(errno: number): void {
    const nowMs = performance.now();
    const tookMs = nowMs - this.#beganMs;
    if (tookMs > SLOW_MS) this.#isSlowUntilMs = nowMs + tookMs * SLOW_FACTOR;
    this.#done(errno === 0 ? null : systemError(errno));
  }
}

/** Has the fields of Node's own errors. */
function systemError(errno: number): Error {
  const code = getSystemErrorName(-errno);
  return Object.assign(new Error(code), { code, errno: -errno });
}

class NodeFile implements FlushedFile {
  readonly #descriptor: number;
  readonly #memory: Uint8Array;

  constructor(descriptor: number, memory: Uint8Array) {
    this.#descriptor = descriptor;
    this.#memory = memory;
    if (fstatSync(descriptor).size < memory.length) writeSync(descriptor, memory, 0, memory.length, 0);
  }

  write(from: number, length: number, _mayBlock: boolean, done: Written): void {
    write(this.#descriptor, this.#memory, from, length, from, (error, written) => {
      if (error !== null) done(error);
      else if (written < length) this.write(from + written, length - written, false, done);
      else if (fstatSync(this.#descriptor).nlink === 0) done(new Error('ENOENT: the file was removed'));
      else fdatasync(this.#descriptor, done);
    });
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
