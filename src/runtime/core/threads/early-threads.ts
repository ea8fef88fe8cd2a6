import { startThread, type ThreadKind, type WaitingThread } from './hand-over.js';

/*
  Threads that a node most often has, started before main has loaded its own code: on another processor they load theirs meanwhile, which is a good part of
  a start. Who starts them and who takes them are of different bundles, so they meet in a place that the whole main thread sees.
*/

const MEETING_PLACE: unique symbol = Symbol.for('robustmq.early-threads');

const place: { [MEETING_PLACE]?: Map<string, WaitingThread> } & object = globalThis;
place[MEETING_PLACE] ??= new Map();
/** By their names. */
const early: Map<string, WaitingThread> = place[MEETING_PLACE];

export function startEarly(kind: ThreadKind): void {
  const thread = startThread(kind);
  early.set(kind.name, thread);
  const forget = (): void => {
    if (early.get(kind.name) === thread) early.delete(kind.name); // Whoever needs it starts another, and hears what is wrong.
  };
  thread.worker.on('error', forget).on('exit', forget).unref(); // A start that fails ends without waiting for it.
}

/** One that was started early, or else a new one. */
export function takeThread(kind: ThreadKind): WaitingThread {
  const thread = early.get(kind.name);
  if (thread === undefined) return startThread(kind);
  early.delete(kind.name);
  thread.worker.ref();
  return thread;
}

/** Those that nobody took are ended. */
export function dropEarly(): void {
  for (const { worker } of early.values()) void worker.terminate();
  early.clear();
}
