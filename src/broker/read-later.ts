import type { ShardContext } from './context.js';

const RETRY_MS = 100;

/** Runs `read` again after a pause, because the process has no file descriptor left to open a segment. Retrying at once would spin. */
export function readLater(context: Pick<ShardContext, 'later'>, read: () => void): void {
  setTimeout(() => context.later(read), RETRY_MS).unref();
}
