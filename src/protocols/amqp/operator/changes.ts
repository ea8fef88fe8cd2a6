import type { Vhost } from '../access/ports.js';
import { Refusal } from '../message/refusal.js';
import type { Client, Done, QueueFacts } from '../model/ports.js';
import { checkExpectedPolicy } from '../topology/declarations.js';
import type { BindingSpec } from '../topology/ports.js';
import { tablesEqual } from '../wire/tables.js';
import { shortText, tableOfJson } from './json-fields.js';
import { scan } from './pages.js';
import type { Acting, Binding, ExchangeDeclaration, JsonTable, Named, Policy, QueueDeclaration, Unbinding } from './ports.js';
import { inModel, missing, type OperatorSite, vhostOf, withClient } from './site.js';
import { propertiesKeyOf } from './topology-rows.js';

/* Changes that operators make. They go through the model, so they have the checks and error texts that clients get. */

function act<Value>(
  site: OperatorSite,
  { tenant, user }: Acting,
  start: (client: Client, done: Done<Value>, vhost: Vhost) => void,
): Promise<Value> {
  const vhost = vhostOf(site, tenant);
  return withClient(site, vhost, user, (client) => inModel<Value>(site, (done) => start(client, done, vhost)));
}

/** @returns whether the queue is new. */
async function declareQueue(site: OperatorSite, ask: QueueDeclaration): Promise<boolean> {
  const { isDurable, isAutoDelete } = ask;
  const queue = {
    name: shortText('the name', ask.name),
    isDurable,
    isAutoDelete,
    isExclusive: false,
    arguments: tableOfJson(ask.arguments),
  };
  return (await act<QueueFacts>(site, ask, (client, done) => client.declareQueue(queue, done))).isNew;
}

/** @returns whether the exchange is new. */
function declareExchange(site: OperatorSite, ask: ExchangeDeclaration): Promise<boolean> {
  const { type, isDurable, isAutoDelete, isInternal } = ask;
  const exchange = {
    name: shortText('the name', ask.name),
    type,
    isDurable,
    isAutoDelete,
    isInternal,
    arguments: tableOfJson(ask.arguments),
  };
  return act(site, ask, (client, done) => client.declareExchange(exchange, done));
}

/** Unlike a client, an operator is told when there is nothing to delete. */
function deleteQueue(site: OperatorSite, ask: Named & Acting & { readonly ifUnused: boolean; readonly ifEmpty: boolean }): Promise<number> {
  return act(site, ask, (client, done, vhost) => {
    if (client.findQueue(ask.name) === undefined) done(missing('queue', ask.name, vhost));
    else client.deleteQueue(ask.name, ask.ifUnused, ask.ifEmpty, done);
  });
}

/** @returns the number of removed messages. */
function purgeQueue(site: OperatorSite, ask: Named & Acting): Promise<number> {
  return act(site, ask, (client, done) => client.purgeQueue(ask.name, done));
}

function deleteExchange(site: OperatorSite, ask: Named & Acting & { readonly ifUnused: boolean }): Promise<null> {
  return act(site, ask, (client, done, vhost) => {
    if (site.topology.view(vhost.id).exchange(ask.name) === undefined) done(missing('exchange', ask.name, vhost));
    else client.deleteExchange(ask.name, ask.ifUnused, done);
  });
}

function specOf({ source, destinationKind, destination, routingKey, arguments: table }: Binding): BindingSpec {
  return { source, destinationKind, destination, routingKey: shortText('the routing key', routingKey), arguments: tableOfJson(table) };
}

/** @returns the binding's `propertiesKey`. */
async function bind(site: OperatorSite, ask: Acting & Binding): Promise<string> {
  const binding = specOf(ask);
  await act<null>(site, ask, (client, done) => client.bind(binding, done));
  return propertiesKeyOf(binding);
}

async function unbind(site: OperatorSite, ask: Unbinding): Promise<null> {
  const vhost = vhostOf(site, ask.tenant);
  const wanted = specOf(ask);
  const isWanted = (binding: BindingSpec): boolean =>
    ask.propertiesKey === ''
      ? binding.routingKey === wanted.routingKey && tablesEqual(binding.arguments, wanted.arguments)
      : propertiesKeyOf(binding) === ask.propertiesKey;
  const found: BindingSpec[] = [];
  await scan(site, site.topology.view(vhost.id).bindingsTo(ask.destinationKind, ask.destination), (binding) => {
    if (binding.source === ask.source && isWanted(binding)) found.push(binding);
  });
  if (found.length === 0)
    throw new Refusal(
      'NOT_FOUND',
      `no such binding from '${ask.source}' to ${ask.destinationKind} '${ask.destination}' in vhost '${vhost.name}'`,
    );
  return await act(site, ask, (client, done) => client.unbind(found[0], done));
}

/** @returns whether the policy is new. */
async function putPolicy(site: OperatorSite, ask: Named & Policy & { readonly expected?: JsonTable | null | undefined }): Promise<boolean> {
  const { name, isOperator, pattern, applyTo, priority, definition, expected } = ask;
  const vhost = vhostOf(site, ask.tenant);
  const known = [...site.topology.view(vhost.id).policies()].find((other) => other.name === name && other.isOperator === isOperator);
  const change = { kind: 'put-policy', policy: { name, isOperator, pattern, applyTo, priority, definition }, expected } as const;
  const conflict = checkExpectedPolicy(change, known); // The home checks it again, unless it runs 0.11.
  if (conflict !== null) throw conflict;
  await inModel(site, (done) => site.topology.change(vhost, change, done));
  return known === undefined;
}

async function deletePolicy(site: OperatorSite, { tenant, name, isOperator }: Named & { readonly isOperator: boolean }): Promise<null> {
  const vhost = vhostOf(site, tenant);
  const result = await inModel(site, (done) => site.topology.change(vhost, { kind: 'delete-policy', name, isOperator }, done));
  if (result === 'unchanged')
    throw new Refusal('NOT_FOUND', `no ${isOperator ? 'operator ' : ''}policy '${name}' in vhost '${vhost.name}'`);
  return null;
}

export const CHANGE_QUERIES = [
  { name: 'declare-queue', on: 'all', run: declareQueue },
  { name: 'declare-exchange', on: 'all', run: declareExchange },
  { name: 'put-policy', on: 'all', run: putPolicy },
  { name: 'delete-queue', on: 'all', run: deleteQueue },
  { name: 'purge-queue', on: 'all', run: purgeQueue },
  { name: 'delete-exchange', on: 'all', run: deleteExchange },
  { name: 'delete-policy', on: 'all', run: deletePolicy },
  { name: 'bind', on: 'all', run: bind },
  { name: 'unbind', on: 'all', run: unbind },
] as const;
