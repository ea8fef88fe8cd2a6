import {
  DELAYED_CANCEL,
  DELAYED_CLEAR,
  DELAYED_LIST,
  type DelayedListAsk,
  type DelayedRow,
} from '../../../../admin/questions/mqtt-delayed.js';
import type { Page } from '../../../../admin/questions/question.js';
import { DELAYED_TOPICS } from '../../../../admin/questions/topics.js';
import { BrokerError } from '../../../../base/errors.js';
import { addDelayed, type DelayedSum } from '../../../../broker/operator/delayed.js';
import { faultOfFeature } from '../../../../metadata/feature-level.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, mergePages, partsOf } from './pages.js';
import { rankedPage } from './ranked-page.js';
import { payloadText } from './retained-answers.js';

async function listDelayed(node: AskedNode, { after, limit, tenant, filter }: DelayedListAsk): Promise<Page<DelayedRow>> {
  const [seen] = partsOf(after, 1);
  const { bodies, silent } = await node.askAll('delayed', { after: seen, limit, tenant, filter });
  const pages = bodies.map(([, { delayed, isCut }]) => ({ rows: delayed, isCut }));
  const { rows, isCut } = mergePages(pages, limit, ({ id }) => id);
  const last = rows.at(-1);
  const items = rows.map(({ payload, ...row }) => (payload === undefined ? row : { ...row, payload: payloadText(payload) }));
  return { items, next: isCut && last !== undefined ? cursorOf(last.id) : null, silent };
}

export const DELAYED_ANSWERS: readonly Answerer[] = [
  answerer(DELAYED_LIST, listDelayed),
  answerer(DELAYED_TOPICS, async (node, ask) => {
    const { bodies, silent } = await node.askAll('delayed-sums', { tenant: ask.tenant });
    const sums = new Map<string, DelayedSum>();
    for (const part of bodies.flatMap(([, body]) => body.sums)) addDelayed(sums, part);
    const isCut = bodies.some(([, body]) => body.isCut);
    const ranked = [...sums].map(([key, sum]) => ({ key, sum, rank: sum.messages }));
    const { items, next, total } = rankedPage(ranked, ask);
    const rows = items.map(({ sum: { tenant: _, ...row } }) => ({ ...row, isLowerBound: isCut || silent.length > 0 }));
    return { items: rows, next, total, isCut, silent };
  }),
  answerer(DELAYED_CANCEL, async (node, { id, tenant }) => {
    const fault = tenant === undefined ? null : faultOfFeature(node.catalogue, 'tenant-cancel');
    if (fault !== null) throw new BrokerError('RMQ-1031', `(${fault})`);
    const { bodies, silent } = await node.askAll('cancel-delayed', { id, tenant });
    if (bodies.some(([, isCancelled]) => isCancelled)) return { text: `cancelled the delayed message ${id}` };
    if (silent.length > 0)
      throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other shard has the delayed message ${id})`);
    throw new BrokerError('RMQ-1023', `(delayed message ${id})`, { cure: 'List the delayed messages with `robust-ctl mqtt delayed list`' });
  }),
  answerer(DELAYED_CLEAR, async (node, { tenant, filter }) => {
    const { bodies, silent } = await node.askAll('clear-delayed', { tenant, filter });
    return { cancelled: bodies.reduce((sum, [, count]) => sum + count, 0), silent };
  }),
];
