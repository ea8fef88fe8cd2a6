import { SLOW_LIST, SLOW_SUBSCRIBERS, type SlowAnswer } from '../../../../admin/questions/mqtt-slow.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

async function listSlow(node: AskedNode, limit: number, tenant: string): Promise<SlowAnswer> {
  const { bodies, silent } = await node.askAll('slow', { limit, tenant });
  const rows = bodies.flatMap(([shard, entries]) =>
    (entries ?? []).map(({ key: _, ...entry }) => ({ ...entry, shard, ...node.shards.nodeField(shard) })),
  );
  const items = rows.sort((left, right) => right.longestMs - left.longestMs).slice(0, limit);
  return { isMeasured: bodies.some(([, entries]) => entries !== null), items, silent };
}

export const SLOW_ANSWERS: readonly Answerer[] = [
  answerer(SLOW_SUBSCRIBERS, (node, { limit, tenant }) => listSlow(node, limit, tenant)),
  answerer(SLOW_LIST, (node, { limit }) => listSlow(node, limit, '')),
];
