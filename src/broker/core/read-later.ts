import type { ShardCore } from './shard-core.js';

/** Runs `read` again in a later turn, when the records that it missed may be there. Retrying at once would spin. */
export function readLater(context: Pick<ShardCore, 'later' | 'journal'>, read: () => void): void {
  context.journal.whenReadable(() => context.later(read));
}
