import { createHash } from 'node:crypto';
import { matchesGlob } from '../../../base/glob.js';
import type { Vhost } from '../access/ports.js';
import type { ExchangeTraffic } from '../topology/exchange-meter.js';
import type { BindingSpec, ExchangeEntry, VhostView } from '../topology/ports.js';
import { textIn } from '../topology/values.js';
import { encodeTable } from '../wire/tables.js';
import { encodeText } from '../wire/text.js';
import { jsonOfTable } from './json-fields.js';
import { firstPage, keyOf, scan } from './pages.js';
import type { BindingFilter, BindingRow, ExchangeRow, KeyedRows, ListAsk, Named, PolicyRow } from './ports.js';
import { inVhost, missing, type OperatorSite, vhostOf, vhostsOf } from './site.js';

/* Lists of exchanges, bindings and policies, from this shard's copy of the topology. */

const DEPENDENTS_MAX = 20;

function* ofVhosts<Item>(site: OperatorSite, tenant: string, itemsOf: (view: VhostView) => Iterable<Item>): Iterable<[Vhost, Item]> {
  for (const vhost of vhostsOf(site, tenant)) for (const item of itemsOf(site.topology.view(vhost.id))) yield [vhost, item];
}

function listExchanges(site: OperatorSite, ask: ListAsk & { readonly match: string }): Promise<KeyedRows<ExchangeRow>> {
  return firstPage(
    site,
    ask,
    ofVhosts(site, ask.tenant, (view) => view.exchanges()),
    ([vhost, { name }]) => (ask.match === '' || matchesGlob(ask.match, name) ? keyOf(vhost.name, name) : null),
    ([vhost, exchange]) => exchangeRow(vhost, exchange),
  );
}

function showExchange(site: OperatorSite, { tenant, name }: Named): ExchangeRow {
  const vhost = vhostOf(site, tenant);
  const exchange = site.topology.view(vhost.id).exchange(name);
  if (exchange === undefined) throw missing('exchange', name, vhost);
  return exchangeRow(vhost, exchange);
}

/** Finds those that name an exchange in their arguments or policy. An argument overrides the policy. */
async function findDependents(
  site: OperatorSite,
  { tenant, name }: Named,
): Promise<{ readonly queues: readonly string[]; readonly exchanges: readonly string[]; readonly total: number }> {
  const view = site.topology.view(vhostOf(site, tenant).id);
  const found = { queues: [] as string[], exchanges: [] as string[], total: 0 };
  const note = (names: string[], dependent: string, target: unknown): void => {
    if (target !== name) return;
    found.total += 1;
    if (names.length < DEPENDENTS_MAX) names.push(dependent);
  };
  await scan(site, view.queues(), (queue) =>
    note(found.queues, queue.name, textIn(queue.arguments, 'x-dead-letter-exchange') ?? queue.effectivePolicy?.['dead-letter-exchange']),
  );
  const policies = [...view.policies()].filter(({ isOperator }) => !isOperator);
  const alternates = new Map(policies.map((policy) => [policy.name, policy.definition['alternate-exchange']]));
  await scan(site, view.exchanges(), (exchange) =>
    note(found.exchanges, exchange.name, textIn(exchange.arguments, 'alternate-exchange') ?? alternates.get(exchange.policy ?? '')),
  );
  return found;
}

/** Returns this shard's share of the traffic of each exchange, in the order of the request. */
function readExchangeTraffic(
  site: OperatorSite,
  { exchanges }: { readonly exchanges: readonly Pick<ExchangeRow, 'vhost' | 'name'>[] },
): (ExchangeTraffic | null)[] {
  const nowMs = site.nowMs();
  return exchanges.map((exchange) => {
    const vhost = site.topology.isReady ? site.vhosts.find(exchange.vhost) : null;
    return (vhost && site.topology.view(vhost.id).meterOf(exchange.name)?.read(nowMs)) ?? null;
  });
}

function exchangeRow(vhost: Vhost, exchange: ExchangeEntry): ExchangeRow {
  const { name, type, isDurable, isAutoDelete, isInternal, policy } = exchange;
  return { ...inVhost(vhost), name, type, isDurable, isAutoDelete, isInternal, arguments: jsonOfTable(exchange.arguments), policy };
}

function listBindings(site: OperatorSite, ask: ListAsk & BindingFilter): Promise<KeyedRows<BindingRow>> {
  return firstPage(
    site,
    ask,
    ofVhosts(site, ask.tenant, (view) => candidatesOf(view, ask)),
    ([vhost, binding]) => {
      const { source, destinationKind, destination, routingKey } = binding;
      if (ask.source !== null && source !== ask.source) return null;
      return keyOf(vhost.name, source, destinationKind, destination, routingKey, argumentsHash(binding));
    },
    ([vhost, binding]) => {
      const { source, destinationKind, destination, routingKey } = binding;
      const rest = { arguments: jsonOfTable(binding.arguments), propertiesKey: propertiesKeyOf(binding) };
      return { ...inVhost(vhost), source, destinationKind, destination, routingKey, ...rest };
    },
  );
}

function candidatesOf(view: VhostView, { source, destinationKind, destination }: BindingFilter): Iterable<BindingSpec> {
  if (destination !== null) return view.bindingsTo(destinationKind, destination);
  return source === null ? view.bindings() : view.bindingsFrom(source);
}

/** RabbitMQ's form: the escaped routing key, then `~` and a hash if there are arguments. A binding with neither is `~`. */
export function propertiesKeyOf(binding: BindingSpec): string {
  const key = encodeText(binding.routingKey)
    .toString('latin1')
    .replace(/[^\w.-]/g, (byte) => (byte === ' ' ? '+' : `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`));
  const hash = argumentsHash(binding);
  return hash === '' && key !== '' ? key : `${key}~${hash}`;
}

/** The hash ignores the order of the arguments and the width of their integers, as the comparison of bindings does. */
function argumentsHash({ arguments: table }: BindingSpec): string {
  if (table.length === 0) return '';
  const fields = table
    .map(
      ([name, field]) =>
        [name, 'bBsuIi'.includes(field.type) ? ({ type: 'l', value: BigInt(Number(field.value)) } as const) : field] as const,
    )
    .sort(([left], [right]) => (left < right ? -1 : left > right ? 1 : 0));
  return createHash('sha256').update(encodeTable(fields)).digest('base64url').slice(0, 12);
}

function listPolicies(site: OperatorSite, ask: ListAsk): Promise<KeyedRows<PolicyRow>> {
  return firstPage(
    site,
    ask,
    ofVhosts(site, ask.tenant, (view) => view.policies()),
    ([vhost, { name, isOperator }]) => keyOf(vhost.name, name, String(isOperator)),
    ([vhost, { name, isOperator, pattern, applyTo, priority, definition }]) => {
      return { ...inVhost(vhost), name, isOperator, pattern, applyTo, priority, definition };
    },
  );
}

export const TOPOLOGY_QUERIES = [
  { name: 'exchanges', on: 'all', isRepeatable: true, run: listExchanges },
  { name: 'exchange', on: 'all', isRepeatable: true, run: showExchange },
  { name: 'exchange-dependents', on: 'all', isRepeatable: true, run: findDependents },
  { name: 'exchange-traffic', on: 'all', run: readExchangeTraffic, needsTopology: false },
  { name: 'bindings', on: 'all', isRepeatable: true, run: listBindings },
  { name: 'policies', on: 'all', isRepeatable: true, run: listPolicies },
] as const;
