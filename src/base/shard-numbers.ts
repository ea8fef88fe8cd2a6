/*
  In a cluster, the broker consists of two kinds of shards, and their numbers tell them apart:

    0 to 1023                  the leader of that lane, on whichever node leads it now. It has log groups and no connections.
    node * 10000 + thread      the front on that thread of that node. It has connections and no log groups.

  A node that is a broker by itself numbers its shards from 0, and each of them is both.
*/
const FRONTS_PER_NODE = 10_000;

export function frontNumber(node: number, thread: number): number {
  return node * FRONTS_PER_NODE + thread;
}

/** Whether the number names a front of a cluster, which may end without a successor. */
export function isClusterFront(shard: number): boolean {
  return shard >= FRONTS_PER_NODE;
}

export function nodeOfFront(shard: number): number {
  return Math.floor(shard / FRONTS_PER_NODE);
}

export function threadOfFront(shard: number): number {
  return shard % FRONTS_PER_NODE;
}
