import type { AMQP_EXCHANGE_LIST, AmqpExchange } from '../../../../admin/questions/amqp-routing.js';
import type { AskOf, Page } from '../../../../admin/questions/question.js';
import type { ExchangeRow, Named } from '../../../../protocols/amqp/operator/ports.js';
import type { ExchangeCounters } from '../../../../protocols/amqp/topology/exchange-meter.js';
import { askAmqp, askAmqpFronts, pageOfKeyed, withKey } from './amqp-requests.js';
import type { AskedNode } from './answerer.js';

/* One shard knows all exchanges, but each shard counts only the messages that it has routed itself. */

export async function listExchanges(node: AskedNode, { hasCounts, ...ask }: AskOf<typeof AMQP_EXCHANGE_LIST>): Promise<Page<AmqpExchange>> {
  const page = pageOfKeyed([await askAmqp(node, 'exchanges', withKey(ask))], ask.limit);
  return hasCounts ? { ...page, items: await withTraffic(node, page.items) } : page;
}

export async function showExchange(node: AskedNode, ask: Named): Promise<AmqpExchange> {
  return (await withTraffic(node, [await askAmqp(node, 'exchange', ask)]))[0];
}

/** The list of exchanges is complete even if a node is down, and such a node routes nothing, so silent shards are not reported. */
export async function withTraffic(node: AskedNode, rows: readonly ExchangeRow[]): Promise<readonly AmqpExchange[]> {
  const { bodies } = await askAmqpFronts(node, 'exchange-traffic', { exchanges: rows.map(({ vhost, name }) => ({ vhost, name })) });
  return rows.map((row, at) => {
    const shares = bodies.flatMap(([, traffic]) => traffic[at] ?? []);
    return { ...row, totals: sumOf(shares.map(({ totals }) => totals)), rates: sumOf(shares.map(({ rates }) => rates)) };
  });
}

function sumOf(shares: readonly ExchangeCounters[]): ExchangeCounters {
  const total = (name: keyof ExchangeCounters): number => Math.round(shares.reduce((sum, share) => sum + share[name], 0) * 10) / 10;
  return { incoming: total('incoming'), unroutable: total('unroutable') };
}
