import { refusedBefore, type StoreDone, StoreError } from '../ports.js';
import { isNoRoom } from './files.js';

/** Starts a write. It calls `finish` when everything is flushed, or with an error. */
type Start = (finish: (error: unknown) => void) => void;

interface Write {
  readonly isAppend: boolean;
  /** An append that failed, or is behind one that did. */
  isRefused: boolean;
  /** Time in which this thread did not run is added to it. */
  startedMs: number;
  readonly bytes: number;
  readonly done: StoreDone;
  isOver: boolean;
  error: StoreError | null;
}

/** How often overdue writes are looked for. */
const WATCH_MS = 250;
/** A look that comes so much later than the last shows that the thread was paused, as it is with a suspended virtual machine. */
const PAUSE_MS_MIN = 1000;

export interface WriteLineOptions {
  readonly deadlineMs: number;
  /** Whether the disk has room for a write of so many bytes. */
  readonly hasRoom: (bytes: number) => boolean;
  /** Whether a trial write is refused for lack of room. Asked only after an error. */
  readonly refusesWrites?: () => boolean;
  /** Runs before each write starts. An error that it throws is the error of that write. */
  readonly prepare?: () => void;
  /** Looks after what was written before, now and then while somebody writes. @throws StoreError. */
  readonly check?: () => void;
  /** Nothing is written any more. */
  readonly onFailed?: (error: StoreError) => void;
}

/*
  Writes under way, answered in the order in which they were made.

  After an error of the disk, or none at all within the deadline, nobody knows what is on it: everything under way and everything that follows
  fails with the same error, and nothing is tried again. Only a full disk is different: the transaction was undone as a whole. So a write for
  which there is no room is not begun, and an error is a full disk only if LMDB says so, or there is no room indeed. An append is
  not begun either while one that was refused waits for its answer: the log would have a gap.
*/
export class WriteLine {
  readonly #writes: Write[] = [];
  readonly #options: WriteLineOptions;
  /** Runs while somebody writes. */
  #timer: NodeJS.Timeout | null = null;
  #watchedMs = 0;
  #idle: (() => void)[] = [];
  #failure: StoreError | null = null;
  /** Told to one of them, so told to all behind it: one that was over before the reason was known is one of those. */
  #broken: StoreError | null = null;
  /** Since the last check. */
  #isUsed = false;
  /** The last of `appendInTurn`. */
  #transaction: Promise<unknown> = Promise.resolve();

  constructor(options: WriteLineOptions) {
    this.#options = options;
  }

  /**
   * @param bytes that it takes on the disk, at most.
   * @param write starts the write. Its promise resolves when everything is flushed.
   */
  push(bytes: number, write: () => Promise<unknown>, done: StoreDone): void {
    this.#begin(false, bytes, (finish) => write().then(() => finish(null), finish), done);
  }

  /** @param bytes 0: it needs no room that is not its own. @param start keeps none behind one that it refuses. */
  append(bytes: number, start: Start, done: StoreDone): void {
    this.#begin(true, bytes, start, done);
  }

  /** An append that is a transaction. It begins when the one before it is flushed, or LMDB might keep it and not that one. */
  appendInTurn(bytes: number, write: () => Promise<unknown>, done: StoreDone): void {
    const isFirst = !this.#writes.some(({ isAppend }) => isAppend);
    const start: Start = (finish) => {
      this.#transaction = isFirst ? write() : this.#transaction.then(write, () => Promise.reject(refusedBefore()));
      this.#transaction.then(() => finish(null), finish);
    };
    this.append(bytes, start, done);
  }

  get isIdle(): boolean {
    return this.#writes.length === 0;
  }

  /** Resolves when nothing is under way, or it never will be over. */
  idle(): Promise<void> {
    if (this.#writes.length === 0 || this.#failure?.fault === 'too-slow') return Promise.resolve();
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  /** Nothing is taken any more. */
  close(): void {
    this.#rest();
    this.#failure ??= new StoreError('closed', 'the store is closed');
  }

  #begin(isAppend: boolean, bytes: number, start: Start, done: StoreDone): void {
    const isRefused = isAppend && this.#writes.some((write) => write.isRefused);
    const entry: Write = { isAppend, isRefused, startedMs: performance.now(), bytes, done, isOver: false, error: null };
    this.#writes.push(entry);
    this.#isUsed = true;
    if (this.#timer === null) this.#watchedMs = entry.startedMs;
    this.#timer ??= setInterval(() => this.#watch(), WATCH_MS).unref();
    const finish = (error: unknown): void => {
      if (error === null) {
        this.#finish(entry, null);
        return;
      }
      this.#refuseFrom(entry);
      void causeOf(error).then((cause) => this.#finish(entry, this.#storeErrorOf(cause, bytes)));
    };
    const refusal = this.#failure ?? (isRefused ? refusedBefore() : this.#roomFault(bytes));
    try {
      if (refusal === null) {
        this.#options.prepare?.();
        start(finish);
      } else finish(refusal);
    } catch (error) {
      finish(error);
    }
  }

  #refuseFrom(entry: Write): void {
    if (!entry.isAppend || entry.isOver) return;
    for (const write of this.#writes.slice(this.#writes.indexOf(entry))) write.isRefused = write.isAppend;
  }

  #finish(entry: Write, error: StoreError | null): void {
    if (entry.isOver) return;
    entry.isOver = true;
    entry.error = this.#failure ?? error;
    if (error !== null && error.fault !== 'disk-full') this.#fail(error);
    this.#answer();
  }

  /** Somebody else who writes to the same disk failed. */
  fail(error: StoreError): void {
    if (this.#failure !== null) return;
    this.#fail(error);
    this.#answer();
  }

  #fail(error: StoreError): void {
    if (this.#failure === null) {
      this.#failure = error;
      this.#options.onFailed?.(error);
    }
    for (const write of this.#writes) {
      if (write.isOver) continue;
      write.isOver = true;
      write.error = this.#failure;
    }
  }

  #answer(): void {
    while (this.#writes.length > 0 && this.#writes[0].isOver) {
      const { done, error } = this.#writes.shift() as Write;
      if (error !== null && error.fault !== 'disk-full') this.#broken = error;
      done(this.#broken ?? error);
    }
    if (this.#writes.length > 0) return;
    for (const resolve of this.#idle.splice(0)) resolve();
  }

  #watch(): void {
    this.#discountPause();
    const oldest = this.#writes[0];
    const { deadlineMs, check } = this.#options;
    const isUsed = this.#isUsed;
    this.#isUsed = false;
    if (!isUsed && oldest === undefined) this.#rest();
    if (isUsed && this.#failure === null) {
      try {
        check?.();
      } catch (error) {
        this.fail(this.#storeErrorOf(error, 0));
      }
    }
    if (oldest === undefined || performance.now() - oldest.startedMs < deadlineMs) return;
    this.#fail(new StoreError('too-slow', `a write was not flushed within ${deadlineMs} ms`));
    this.#answer();
  }

  /** The disk is not to blame while this thread cannot hear from it. */
  #discountPause(): void {
    const nowMs = performance.now();
    const sinceMs = nowMs - this.#watchedMs;
    this.#watchedMs = nowMs;
    if (sinceMs < PAUSE_MS_MIN) return;
    for (const write of this.#writes) write.startedMs = Math.min(nowMs, write.startedMs + sinceMs - WATCH_MS);
  }

  #rest(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  #roomFault(bytes: number): StoreError | null {
    try {
      return bytes === 0 || this.#options.hasRoom(bytes) ? null : new StoreError('disk-full', 'the disk has no room for the write');
    } catch (cause) {
      return new StoreError('io-error', `cannot write: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    }
  }

  #lacksRoom(bytes: number): boolean {
    return this.#roomFault(bytes)?.fault === 'disk-full' || this.#options.refusesWrites?.() === true;
  }

  #storeErrorOf(cause: unknown, bytes: number): StoreError {
    if (cause instanceof StoreError) return cause;
    const text = cause instanceof Error ? `${cause.message}${codeOf(cause)}` : String(cause);
    // LMDB makes EIO of a write that the disk took a part of, which is what most writes to a full disk are.
    const isFull = isNoRoom(cause) || (/Input\/output error/.test(text) && this.#lacksRoom(bytes));
    return new StoreError(isFull ? 'disk-full' : 'io-error', `cannot write: ${text}`, { cause });
  }
}

function codeOf(error: Error): string {
  return 'code' in error ? ` (${String(error.code)})` : '';
}

/** lmdb says "Commit failed", and why in a promise that is rejected with it. */
async function causeOf(error: unknown): Promise<unknown> {
  if (!(error instanceof Error) || !('commitError' in error)) return error;
  try {
    return await error.commitError;
  } catch (cause) {
    return cause;
  }
}
