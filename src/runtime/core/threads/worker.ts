import type { MessagePort, Worker } from 'node:worker_threads';
import type { LoopTime } from './busy-meter.js';
import type { LogNotice } from './port-logger.js';

/* How main sees each thread that it starts, whatever the thread does. */

export interface Thread<Order> {
  /** @param ports of the order, which go with it. */
  post(order: Order, ports?: readonly MessagePort[]): void;
  /** Ends it wherever it stands; `onExit` follows. */
  terminate(): void;
  loopTime(): LoopTime;
}

/** What every thread tells main, beside its own notices. */
export type ThreadNotice =
  | LogNotice
  /** It has closed everything, as it was told to. */
  | { readonly kind: 'stopped' }
  /** The last words of a thread that ends by an error. */
  | { readonly kind: 'failed'; readonly error: unknown };

export interface ThreadEvents<Notice> {
  onNotice(notice: Notice | ThreadNotice): void;
  /** Once, and last. */
  onExit(exitCode: number): void;
}

export function followWorker<Order, Notice>(worker: Worker, events: ThreadEvents<Notice>): Thread<Order> {
  worker.on('message', (notice: Notice) => events.onNotice(notice));
  // An error that the thread could not catch itself: it failed to load, or its heap was full.
  worker.on('error', (error) => events.onNotice({ kind: 'failed', error }));
  worker.on('exit', (exitCode) => events.onExit(exitCode));
  return {
    loopTime: () => worker.performance.eventLoopUtilization(),
    post: (order, ports = []) => worker.postMessage(order, ports),
    terminate: () => void worker.terminate(),
  };
}
