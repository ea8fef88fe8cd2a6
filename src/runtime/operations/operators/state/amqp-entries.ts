import { QUEUE_TYPES } from '../../../../admin/questions/amqp-access.js';
import { PAGE_MAX } from '../../../../admin/questions/question.js';
import type { StateEntry } from '../../../../admin/questions/state-forms.js';
import { isStreamName } from '../../../../broker/topics/streams/topic-name.js';
import { streamNameOf } from '../../../../protocols/amqp/crossing/stream-queues.js';
import type {
  BindingRow,
  ExchangeRow,
  InVhost,
  KeyedRows,
  ListAsk,
  PolicyRow,
  QueueRow,
} from '../../../../protocols/amqp/operator/ports.js';
import { askAmqp } from '../answers/amqp-requests.js';
import type { AskedNode } from '../answers/answerer.js';

export interface TopologyRows {
  /** Without the built-in ones. */
  readonly exchanges: readonly ExchangeRow[];
  readonly queues: readonly QueueRow[];
  readonly bindings: readonly BindingRow[];
  readonly policies: readonly PolicyRow[];
}

/** @param tenant empty for all tenants. */
export async function readTopology(node: AskedNode, tenant: string): Promise<TopologyRows> {
  const readAll = async <Row extends InVhost>(readPage: (ask: ListAsk) => Promise<KeyedRows<Row>>): Promise<Row[]> => {
    const all: Row[] = [];
    for (let after = ''; ;) {
      const { rows, isCut } = await readPage({ tenant, after, limit: PAGE_MAX });
      // The shard reads the tenant as a pattern.
      for (const [, row] of rows) if (tenant === '' || row.tenant === tenant) all.push(row);
      if (!isCut) return all;
      after = rows[rows.length - 1][0];
    }
  };
  const exchanges = await readAll((ask) => askAmqp(node, 'exchanges', { ...ask, match: '' }));
  return {
    exchanges: exchanges.filter(({ name }) => name !== '' && !isNamedByBroker(name)),
    queues: await readAll((ask) => askAmqp(node, 'queues', { ...ask, match: '', hasCounts: false })),
    bindings: await readAll((ask) => askAmqp(node, 'bindings', { ...ask, source: null, destination: null, destinationKind: 'queue' })),
    policies: await readAll((ask) => askAmqp(node, 'policies', ask)),
  };
}

export function streamOfQueue(queue: string): string {
  return streamNameOf({ isStreamName }, queue);
}

function isNamedByBroker(name: string): boolean {
  return name.startsWith('amq.');
}

/** Exclusive and server-named queues belong to their clients, so they and their bindings are left out. */
export function* amqpEntries({ exchanges, queues, bindings, policies }: TopologyRows): Iterable<StateEntry> {
  for (const { tenant, name, type, ...row } of exchanges) {
    const value = { type, durable: row.isDurable, auto_delete: row.isAutoDelete, internal: row.isInternal, arguments: row.arguments };
    yield { kind: 'exchanges', tenant, name, value };
  }
  const listed = new Set<string>();
  for (const { tenant, name, ...row } of queues) {
    if (row.isExclusive || isNamedByBroker(name)) continue;
    listed.add(`${tenant}\0${name}`);
    const { 'x-queue-type': _type, ...others } = row.arguments;
    const type = QUEUE_TYPES.find((known) => known === row.type);
    yield { kind: 'queues', tenant, name, value: { type, durable: row.isDurable, auto_delete: row.isAutoDelete, arguments: others } };
  }
  for (const { tenant, source, destinationKind, destination, propertiesKey, ...row } of bindings) {
    if (destinationKind === 'queue' && !listed.has(`${tenant}\0${destination}`)) continue;
    const value = { source, [destinationKind]: destination, routing_key: row.routingKey, arguments: row.arguments };
    yield { kind: 'bindings', tenant, name: '', value, propertiesKey };
  }
  for (const { tenant, name, isOperator, pattern, applyTo, priority, definition } of policies)
    yield {
      kind: isOperator ? 'operator_policies' : 'policies',
      tenant,
      name,
      value: { pattern, apply_to: applyTo, priority, definition },
    };
}
