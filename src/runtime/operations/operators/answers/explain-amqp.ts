import type { ExplainAnswer, ExplainAsk } from '../../../../admin/questions/mqtt-explain.js';
import { PAGE_MAX } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { patternOfTenant } from '../../../../base/tenant-patterns.js';
import type { Findings } from '../../../../broker/topics/observe/findings.js';
import { counted } from '../../../../broker/topics/observe/sentences.js';
import type { ConnectionRights, ConsumerRow, QueueRow } from '../../../../protocols/amqp/operator/ports.js';
import { askAmqp, askAmqpFronts } from './amqp-requests.js';
import type { AskedNode } from './answerer.js';

/* `explain` for an AMQP client. The topic of the question names a queue, or an exchange to publish to. */

const NAMES_MAX = 3;

export async function explainAmqpClient(
  node: AskedNode,
  { tenant, clientId, topic: name }: ExplainAsk,
): Promise<Pick<ExplainAnswer, 'verdict' | 'sentences' | 'publishing'> | null> {
  const pattern = patternOfTenant(tenant);
  const filter = { tenant: pattern, clientId, connection: '', username: '', queue: '', after: '', limit: PAGE_MAX };
  const [rights, consumers, queue, exchange] = await Promise.all([
    askAmqpFronts(node, 'rights', { tenant: pattern, clientId, name }).then(({ bodies }) => bodies.flatMap(([, all]) => all)),
    askAmqpFronts(node, 'consumers', filter).then(({ bodies }) => bodies.flatMap(([, { rows }]) => rows.map(([, row]) => row))),
    ifFound(askAmqp(node, 'queue', { tenant, name })),
    ifFound(askAmqp(node, 'exchange', { tenant, name })),
  ]);
  if (rights.length === 0) return null;
  const connected = `It is connected over ${rights[0].protocol}, with ${counted(rights.length, 'connection')}.`;
  const own = consumers.filter((consumer) => clientId !== '' || consumer.clientId === ''); // The filter takes the empty id for any.
  const { verdict, sentences } = explainConsuming(name, queue, own, rights);
  const target = exchange !== null ? (exchange.isInternal ? 'internal' : 'exchange') : queue !== null ? 'queue' : 'nothing';
  return { verdict, sentences: [connected, ...sentences], publishing: explainPublishing(name, target, rights) };
}

function ifFound<Value>(asked: Promise<Value>): Promise<Value | null> {
  return asked.catch((error: unknown) => {
    if (error instanceof BrokerError && error.code === 'RMQ-1023') return null;
    throw error;
  });
}

function explainConsuming(
  name: string,
  queue: QueueRow | null,
  all: readonly ConsumerRow[],
  rights: readonly ConnectionRights[],
): Findings {
  const own = all.filter((consumer) => consumer.queue === name);
  const others = [...new Set(all.map((consumer) => `"${consumer.queue}"`))];
  const consumes =
    others.length === 0 ? [] : [`It consumes ${others.slice(0, NAMES_MAX).join(', ')}${others.length > NAMES_MAX ? ' and more' : ''}.`];
  if (queue === null) return { verdict: 'no', sentences: [`There is no queue "${name}". AMQP clients consume queues.`, ...consumes] };
  if (rights.every(({ read }) => read !== null)) return { verdict: 'no', sentences: [`It may not consume: ${rights[0].read}.`] };
  const backlog =
    queue.ready === null
      ? `The leader of "${name}" does not answer.`
      : `The queue has ${counted(queue.ready, 'ready message')} and ${counted(queue.consumers ?? 0, 'consumer')}.`;
  if (own.length === 0) return { verdict: 'no', sentences: [`It has no consumer on "${name}".`, ...consumes, backlog] };
  const held = own.reduce((sum, { unacknowledged }) => sum + unacknowledged, 0);
  const sentences = [`It has ${counted(own.length, 'consumer')} on "${name}", with ${counted(held, 'unacknowledged message')}.`, backlog];
  if (own.every(({ isAcknowledging, prefetch, unacknowledged }) => isAcknowledging && prefetch > 0 && unacknowledged >= prefetch))
    return { verdict: 'later', sentences: [...sentences, 'It has reached its prefetch count, and gets more when it acknowledges.'] };
  if (queue.ready === null) return { verdict: 'later', sentences };
  if (queue.type === 'stream' || (queue.consumers ?? 0) <= own.length) return { verdict: 'yes', sentences };
  const sharing =
    queue.arguments['x-single-active-consumer'] === true
      ? 'The queue has a single active consumer; the others get nothing until it goes.'
      : 'Each message goes to only one of the consumers.';
  return { verdict: 'partly', sentences: [...sentences, sharing] };
}

function explainPublishing(
  name: string,
  target: 'exchange' | 'internal' | 'queue' | 'nothing',
  rights: readonly ConnectionRights[],
): Findings {
  if (target === 'nothing') return { verdict: 'no', sentences: [`There is no exchange and no queue "${name}".`] };
  if (target === 'internal') return { verdict: 'no', sentences: [`The exchange "${name}" is internal.`] };
  if (rights.every(({ write }) => write !== null)) return { verdict: 'no', sentences: [`It may not publish: ${rights[0].write}.`] };
  const may =
    target === 'queue'
      ? `It may publish to "${name}" through the default exchange.`
      : `It may publish to the exchange "${name}"; \`robust-ctl amqp explain\` shows where a routing key goes.`;
  if (rights.every(({ state }) => state === 'running')) return { verdict: 'yes', sentences: [may] };
  const why = rights.some(({ state }) => state !== 'running' && state !== 'flow')
    ? 'Publishers are blocked, because memory or disk is short.'
    : 'The broker reads it with pauses, because of a rate limit or because its queues cannot keep up.';
  return { verdict: 'later', sentences: [may, why] };
}
