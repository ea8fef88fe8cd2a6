import type { GroupLog } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { awaitRows } from '../flow/patience.js';
import { whenDurable } from './turn.js';

/*
  An index is on the disk from its first record on. A shard that takes the place of this one gets appends before the other shards have said again
  what their sessions want, so it has to know without them:

    durable-filter    filter -> nothing
*/
const TABLE = 'durable-filter';
const NOTHING: Uint8Array = new Uint8Array(0);

/** @param done false: the disk is full, and nobody waits for that to end. */
export function storeFilter(context: ShardContext, filter: string, done: (isStored: boolean) => void): void {
  const { journal } = context;
  journal.sessionGroups[0].table(TABLE).put(filter, NOTHING);
  if (journal.state !== 'writable') {
    done(false);
    return;
  }
  const isInTime = awaitRows(context, () => done(false));
  whenDurable(context, () => {
    if (isInTime()) done(true);
  });
}

export function forgetFilter(homes: readonly GroupLog[], filter: string): void {
  for (const home of homes) home.table(TABLE).delete(filter);
}

export function storedFilters(homes: readonly GroupLog[]): string[] {
  return homes.flatMap((home) => Array.from(home.table(TABLE).entries(), ([filter]) => filter));
}
