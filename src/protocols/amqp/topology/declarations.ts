import { isDeepStrictEqual } from 'node:util';
import type { Vhost } from '../access/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import { fieldOf, textOf } from '../wire/fields.js';
import { withDeclarer } from './declarers.js';
import { DELAYED, type Exchange, type Graph, policyKey, Queue } from './graph.js';
import type { BindingSpec, Change, ExchangeSpec, OwnerId, PolicySpec, QueueEntry } from './ports.js';
import { COMPARED_ARGUMENTS, checkNewQueue, completeQueue, moduleOf, typeIn } from './queue-arguments.js';
import { EXCHANGE_TYPES } from './routing.js';
import { textOfPolicy } from './rows.js';
import type { TopologyState } from './state.js';
import { compareArguments, compareProperty, failed, showValue, TYPE_NAMES, textIn } from './values.js';

/** `needed`: the change is valid, and the topology does not have it yet. */
export type Verdict = 'needed' | 'unchanged' | Refusal;

export type VhostFacts = Pick<Vhost, 'id' | 'name' | 'defaultQueueType' | 'queuesMax'>;

const WEIGHT_MAX = 10_000;
const DEFAULT_EXCHANGE = new Refusal('ACCESS_REFUSED', 'operation not permitted on the default exchange');

/** Applies RabbitMQ's rules to a change, in RabbitMQ's order. It changes nothing, so both the home and a copy use it. */
export function judge(state: TopologyState, vhost: VhostFacts, change: Change): Verdict {
  const graph = state.graphOf(vhost.id);
  switch (change.kind) {
    case 'declare-exchange':
      return judgeExchange(graph, vhost.name, change.exchange);
    case 'delete-exchange': {
      const resource = resourceText('exchange', change.name, vhost.name);
      if (change.name === '') return DEFAULT_EXCHANGE;
      if (change.name.startsWith('amq.')) return new Refusal('ACCESS_REFUSED', `deletion of system ${resource} not allowed`);
      const exchange = graph.exchanges.get(change.name);
      if (exchange === undefined) return 'unchanged';
      return change.ifUnused && exchange.bindings.size > 0 ? failed(`${resource} in use`) : 'needed';
    }
    case 'declare-queue':
      return judgeQueue(graph, vhost, change);
    case 'delete-queue':
      return state.byStorage.get(change.storage)?.vhostId === vhost.id ? 'needed' : 'unchanged';
    case 'bind':
    case 'unbind':
      return judgeBinding(graph, vhost.name, change.kind, change.binding, change.owner);
    case 'put-policy': {
      const known = graph.policies.get(policyKey(change.policy));
      const isSame = known !== undefined && textOfPolicy(known.spec) === textOfPolicy(change.policy);
      return checkExpectedPolicy(change, known?.spec) ?? (isSame ? 'unchanged' : 'needed');
    }
    case 'delete-policy':
      return graph.policies.has(policyKey(change)) ? 'needed' : 'unchanged';
    case 'release-owner':
      return 'needed';
  }
}

export function checkExpectedPolicy({ policy, expected }: Change & { kind: 'put-policy' }, known: PolicySpec | undefined): Refusal | null {
  if (expected === null && known !== undefined) return failed(`policy '${policy.name}' already exists`);
  const differs = ([field, value]: [string, unknown]): boolean =>
    known === undefined || !isDeepStrictEqual(Reflect.get(known, field), value);
  return Object.entries(expected ?? {}).some(differs) ? failed(`policy '${policy.name}' has been changed since it was read`) : null;
}

/** Refuses the use of an exclusive queue by another connection. @param owner null for an operator. */
export function checkLock(queue: QueueEntry, owner: OwnerId | null, vhost: string): Refusal | null {
  return owner === null || queue.owner === null || queue.owner === owner ? null : locked(queue.name, vhost);
}

function locked(queue: string, vhost: string): Refusal {
  return new Refusal(
    'RESOURCE_LOCKED',
    `cannot obtain exclusive access to locked ${resourceText('queue', queue, vhost)}. It could be originally declared on another ` +
      'connection or the exclusive property value does not match that of the original declaration.',
  );
}

function checkPrefix(kind: 'queue' | 'exchange', name: string): Refusal | null {
  return name.startsWith('amq.') ? new Refusal('ACCESS_REFUSED', `${kind} name '${name}' contains reserved prefix 'amq.*'`) : null;
}

function judgeExchange(graph: Graph, vhost: string, spec: ExchangeSpec): Verdict {
  if (!EXCHANGE_TYPES.includes(spec.type)) return failed(`unknown exchange type '${spec.type}'`);
  if (spec.name === '') return DEFAULT_EXCHANGE;
  const resource = resourceText('exchange', spec.name, vhost);
  const current = graph.exchanges.get(spec.name)?.entry;
  if (current === undefined) return checkPrefix('exchange', spec.name) ?? checkExchangeArguments(resource, spec) ?? 'needed';
  return (
    compareProperty(resource, 'type', showAtom(spec.type), showAtom(current.type)) ??
    compareProperty(resource, 'durable', spec.isDurable, current.isDurable) ??
    compareProperty(resource, 'auto_delete', spec.isAutoDelete, current.isAutoDelete) ??
    compareProperty(resource, 'internal', spec.isInternal, current.isInternal) ??
    compareArguments(resource, ['alternate-exchange'], spec.arguments, current.arguments) ??
    'unchanged'
  );
}

/** Erlang quotes an atom that has a hyphen, and RabbitMQ's error keeps those quotes. */
function showAtom(type: string): string {
  return type.includes('-') ? `'${type}'` : type;
}

function checkExchangeArguments(resource: string, { type, arguments: all }: ExchangeSpec): Refusal | null {
  const alternate = fieldOf(all, 'alternate-exchange');
  if (alternate !== undefined && alternate.type !== 'S')
    return failed(`invalid type '${TYPE_NAMES[alternate.type]}' for arg 'alternate-exchange' in ${resource}`);
  const routingType = type === DELAYED ? (textIn(all, 'x-delayed-type') ?? '') : type;
  if (routingType === DELAYED) return failed("Invalid argument, 'x-delayed-message' can't be used for 'x-delayed-type'");
  if (!EXCHANGE_TYPES.includes(routingType)) return failed("Invalid argument, 'x-delayed-type' must be an existing exchange type");
  const property = routingType === 'x-consistent-hash' ? fieldOf(all, 'hash-property') : undefined;
  if (property === undefined) return null;
  if (fieldOf(all, 'hash-header') !== undefined) return failed('hash-header and hash-property are mutually exclusive');
  const isKnown = ['correlation_id', 'message_id', 'timestamp'].includes(textOf(property) ?? '');
  return isKnown ? null : failed(`Unsupported property: ${showValue(property)}`);
}

function judgeQueue(graph: Graph, vhost: VhostFacts, change: Extract<Change, { kind: 'declare-queue' }>): Verdict {
  const spec = completeQueue(vhost, change.queue);
  const type = typeIn(spec.arguments);
  if (change.isServerNamed && type !== 'classic') return failed(`Cannot declare a server-named queue for type ${moduleOf(type)}`);
  const reserved = change.isServerNamed ? null : checkPrefix('queue', spec.name);
  if (reserved !== null) return reserved;
  const resource = resourceText('queue', spec.name, vhost.name);
  const current = graph.queues.get(spec.name)?.entry;
  if (current === undefined) {
    const exchange = fieldOf(spec.arguments, 'x-dead-letter-exchange');
    if (exchange !== undefined && exchange.type !== 'S')
      return failed(`invalid type '${TYPE_NAMES[exchange.type]}' for arg 'x-dead-letter-exchange' in ${resource}`);
    if (spec.isExclusive && change.owner === null) return failed(`only a connection can declare the exclusive ${resource}`);
    return checkNewQueue(vhost.name, spec) ?? 'needed';
  }
  if (change.owner !== null && current.owner !== (spec.isExclusive ? change.owner : null)) return locked(spec.name, vhost.name);
  return (
    compareProperty(resource, 'durable', spec.isDurable, current.isDurable) ??
    compareProperty(resource, 'auto_delete', spec.isAutoDelete, current.isAutoDelete) ??
    compareArguments(resource, COMPARED_ARGUMENTS[current.type], spec.arguments, current.arguments) ??
    (declarersAfter(graph, change) === null ? 'unchanged' : 'needed')
  );
}

/** Returns the new `declaredBy` of a queue that is declared again, or null if it stays. */
export function declarersAfter(graph: Graph, change: Extract<Change, { kind: 'declare-queue' }>): string | null {
  const queue = graph.queues.get(change.queue.name);
  if (queue?.entry.declaredBy === undefined || change.declaredBy === undefined || change.mayRead !== true) return null;
  const { type, settings, declaredBy } = queue.entry;
  const mayGetTopics = queue.inbound !== undefined && (graph.exchanges.get('amq.topic')?.bindings.size ?? 0) > 0;
  // Many users may take turns at declaring a queue. That must not cause writes if the queue has no use for their rights.
  return withDeclarer(declaredBy, change.declaredBy, mayGetTopics || type === 'stream' || settings.deadLetterExchange !== null);
}

function judgeBinding(graph: Graph, vhost: string, kind: 'bind' | 'unbind', spec: BindingSpec, owner: OwnerId | null): Verdict {
  const toQueue = spec.destinationKind === 'queue';
  if (toQueue && /^amq\.rabbitmq\.reply-to(?:\.|$)/.test(spec.destination))
    return new Refusal('ACCESS_REFUSED', 'cannot bind or unbind to a volatile (direct reply-to) queue');
  if (spec.source === '' || (!toQueue && spec.destination === '')) return DEFAULT_EXCHANGE;
  const source = graph.exchanges.get(spec.source);
  const destination = graph.destination(spec.destinationKind, spec.destination);
  if (source === undefined || destination === undefined) {
    const missing =
      source === undefined ? resourceText('exchange', spec.source, vhost) : resourceText(spec.destinationKind, spec.destination, vhost);
    return kind === 'unbind' ? 'unchanged' : new Refusal('NOT_FOUND', `no ${missing}`);
  }
  const lock = destination instanceof Queue ? checkLock(destination.entry, owner, vhost) : null;
  const exists = graph.findBinding(spec) !== undefined;
  if (kind === 'unbind') return exists ? (lock ?? 'needed') : 'unchanged';
  return checkBinding(source, destination, spec) ?? lock ?? (exists ? 'unchanged' : 'needed');
}

function checkBinding(source: Exchange, destination: Exchange | Queue, { routingKey, arguments: all }: BindingSpec): Refusal | null {
  switch (source.routingType) {
    case 'headers': {
      const match = fieldOf(all, 'x-match');
      if (match === undefined || /^(?:all|any)(?:-with-x)?$/.test(textOf(match) ?? '')) return null;
      return match.type === 'S'
        ? failed(`Invalid x-match field value <<"${showValue(match)}">>; expected all, any, all-with-x, or any-with-x`)
        : failed(`Invalid x-match field type ${TYPE_NAMES[match.type]} (value ${showValue(match)}); expected longstr`);
    }
    case 'x-consistent-hash':
      if (!/^[+-]?\d+$/.test(routingKey)) return failed(`The binding key must be an integer: <<"${routingKey}">>`);
      if (Number(routingKey) < 1) return failed('The binding key must be greater than 0');
      return Number(routingKey) > WEIGHT_MAX ? failed(`The binding key must not exceed ${WEIGHT_MAX}`) : null;
    case 'x-local-random':
      if (routingKey !== '') return failed(`Non empty binding '${routingKey}' key not permitted`);
      if (!(destination instanceof Queue)) return failed('Destination not found');
      return destination.entry.type === 'classic'
        ? null
        : failed(`Queue type ${moduleOf(destination.entry.type)} not valid for this exchange type`);
    default:
      return null;
  }
}
