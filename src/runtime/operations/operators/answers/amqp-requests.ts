import { PAGE_MAX, type Page, type PageAsk } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import type { KeyedRows, OperatorReply, QueueRow } from '../../../../protocols/amqp/operator/ports.js';
import type { AmqpQueries } from '../../../serving/shard/queries.js';
import type { Heard } from '../shard-poll.js';
import type { AskedNode } from './answerer.js';
import { cursorOf, mergePages, partsOf } from './pages.js';

/* Sends the requests of protocols/amqp/operator to shards, and turns their refusals into errors. */

type RequestName = keyof AmqpQueries;
export type RequestOf<Name extends RequestName> = AmqpQueries[Name]['ask'];
type ResultOf<Name extends RequestName> = AmqpQueries[Name]['result'];

function resultOf<Name extends RequestName>(reply: OperatorReply<unknown>): ResultOf<Name> {
  if ('result' in reply) return reply.result as ResultOf<Name>; // A shard answers in the form of the name.
  const detail = `(${reply.text})`;
  switch (reply.refusal) {
    case 'NOT_FOUND':
      throw new BrokerError('RMQ-1023', detail, { cure: 'Check the name and the vhost; the lists of `robust-ctl amqp` show what exists' });
    case 'ACCESS_REFUSED':
    case 'NOT_ALLOWED':
      throw new BrokerError('RMQ-1040', detail, { cure: 'Check the name, and the permissions of the user' });
    case 'RATE_EXCEEDED':
      throw new BrokerError('RMQ-1033', detail, { cure: 'Send more slowly, or raise the rate' });
    case 'INTERNAL_ERROR':
      throw new BrokerError('RMQ-1024', detail);
    default:
      throw new BrokerError('RMQ-1031', detail);
  }
}

/** Asks one shard, preferably of this node. It is the same one each time, which lets it compute the rates of queues. */
export async function askAmqp<Name extends RequestName>(node: AskedNode, name: Name, ask: RequestOf<Name>): Promise<ResultOf<Name>> {
  return resultOf<Name>(await node.askAnyShard<'amqp'>({ kind: 'amqp', name, ask }));
}

/** Asks all shards that have connections. */
export async function askAmqpFronts<Name extends RequestName>(
  node: AskedNode,
  name: Name,
  ask: RequestOf<Name>,
): Promise<Heard<ResultOf<Name>>> {
  const { bodies, silent } = await node.askShards<'amqp'>({ kind: 'amqp', name, ask });
  return { bodies: bodies.map(([shard, reply]) => [shard, resultOf<Name>(reply)]), silent };
}

/** Asks the shards that run on this node, and leaves out those that do not answer. */
export async function askOwnAmqp<Name extends RequestName>(node: AskedNode, name: Name, ask: RequestOf<Name>): Promise<ResultOf<Name>[]> {
  return (await node.askOwnShards<'amqp'>({ kind: 'amqp', name, ask })).bodies.map(([, reply]) => resultOf<Name>(reply));
}

/** Replaces the cursor of a page with the key that shards compare. */
export function withKey<Ask extends PageAsk>(ask: Ask): Ask {
  return { ...ask, after: partsOf(ask.after, 1)[0] };
}

export function pageOfKeyed<Row>(pages: readonly KeyedRows<Row>[], limit: number, silent: readonly number[] = []): Page<Row> {
  const { rows, isCut } = mergePages(pages, limit, ([key]) => key);
  const last = rows.at(-1);
  return { items: rows.map(([, row]) => row), next: isCut && last !== undefined ? cursorOf(last[0]) : null, silent };
}

/** Reads queues in the order of their names, until there are no more or `countMax` have come. */
export async function readQueues(node: AskedNode, tenant: string, match: string, countMax: number): Promise<readonly QueueRow[]> {
  const queues: QueueRow[] = [];
  for (let after = ''; queues.length < countMax;) {
    const { rows, isCut } = await askAmqp(node, 'queues', { tenant, match, hasCounts: true, after, limit: PAGE_MAX });
    queues.push(...rows.map(([, row]) => row));
    if (!isCut || rows.length === 0) break;
    after = rows[rows.length - 1][0];
  }
  return queues;
}
