import type { Vhost } from '../../../../src/protocols/amqp/access/ports.js';
import type {
  BindingSpec,
  Change,
  ExchangeSpec,
  OwnerId,
  PolicyDefinition,
  PolicySpec,
  QueueSpec,
  VhostView,
} from '../../../../src/protocols/amqp/topology/ports.js';
import { tableKey } from '../../../../src/protocols/amqp/topology/values.js';
import { type FieldTable, type FieldValue, textField } from '../../../../src/protocols/amqp/wire/fields.js';

/* Short ways to write changes of the topology. */

export const VHOST: Vhost = { name: '/', tenant: 'default', id: 9001, defaultQueueType: 'classic', queuesMax: null };

export type Fields = Readonly<Record<string, string | number | boolean | FieldValue>>;

export function tableOf(fields: Fields): FieldTable {
  return Object.entries(fields).map(([name, value]): [string, FieldValue] => {
    if (typeof value === 'string') return [name, textField(value)];
    if (typeof value === 'number') return [name, { type: 'I', value }];
    return [name, typeof value === 'boolean' ? { type: 't', value } : value];
  });
}

export function exchange(name: string, type = 'direct', fields: Fields = {}, more: Partial<ExchangeSpec> = {}): Change {
  const spec = { name, type, isDurable: true, isAutoDelete: false, isInternal: false, arguments: tableOf(fields), ...more };
  return { kind: 'declare-exchange', exchange: spec };
}

export function queue(name: string, fields: Fields = {}, more: Partial<QueueSpec> = {}, owner: OwnerId | null = 'client'): Change {
  const spec = { name, isDurable: true, isExclusive: false, isAutoDelete: false, arguments: tableOf(fields), ...more };
  return { kind: 'declare-queue', queue: spec, isServerNamed: false, owner };
}

/** @param to the name of a queue, or that of an exchange after `x:`. */
export function bindingOf(source: string, to: string, routingKey = '', fields: Fields = {}): BindingSpec {
  const destinationKind = to.startsWith('x:') ? 'exchange' : 'queue';
  return { source, destinationKind, destination: to.replace(/^x:/, ''), routingKey, arguments: tableOf(fields) };
}

export function bind(...binding: Parameters<typeof bindingOf>): Change {
  return { kind: 'bind', binding: bindingOf(...binding), owner: null };
}

export function unbind(...binding: Parameters<typeof bindingOf>): Change {
  return { kind: 'unbind', binding: bindingOf(...binding), owner: null };
}

export function deleteExchange(name: string, ifUnused = false): Change {
  return { kind: 'delete-exchange', name, ifUnused };
}

export function policy(name: string, pattern: string, definition: PolicyDefinition, more: Partial<PolicySpec> = {}): Change {
  return { kind: 'put-policy', policy: { name, pattern, definition, isOperator: false, applyTo: 'all', priority: 0, ...more } };
}

/** Everything in a vhost as sorted lines, for comparing copies. */
export function linesOf(view: VhostView): string[] {
  const show = (kind: string, item: { readonly arguments: FieldTable }): string =>
    `${kind} ${JSON.stringify({ ...item, arguments: tableKey(item.arguments) })}`;
  return [
    ...Array.from(view.exchanges(), (item) => show('exchange', item)),
    ...Array.from(view.queues(), (item) => show('queue', item)),
    ...Array.from(view.bindings(), (item) => show('binding', item)),
    ...Array.from(view.policies(), (item) => `policy ${JSON.stringify(item)}`),
  ].sort();
}
