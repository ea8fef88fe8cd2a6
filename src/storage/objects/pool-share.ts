/*
  Calls of the file system run on Node's thread pool, which also flushes the journal's commits. A network share that hangs keeps the thread
  of each call, so the folder engine may use only a share of the pool. The count is that of this thread, because a store that was opened
  again may have left calls that still hang.
*/
const share = { running: 0, waiting: new Set<() => void>() };

/**
 * Runs work that makes one call at a time, when fewer than `threadsMax` others run. It rejects with the signal's reason if that is aborted
 * first. The callers limit how many wait.
 */
export async function withPoolThread<Result>(threadsMax: number, signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
  signal.throwIfAborted();
  if (share.running < threadsMax) share.running += 1;
  else await takeOver(signal);
  try {
    return await work();
  } finally {
    const [next] = share.waiting;
    if (next === undefined) share.running -= 1;
    else next();
  }
}

/** Waits until work that ends passes its place on. */
function takeOver(signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      share.waiting.delete(end);
      signal.removeEventListener('abort', end);
      if (signal.aborted) reject(signal.reason);
      else resolve();
    };
    share.waiting.add(end);
    signal.addEventListener('abort', end);
  });
}
