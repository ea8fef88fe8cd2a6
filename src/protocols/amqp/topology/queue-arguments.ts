import type { Vhost } from '../access/ports.js';
import { type Refusal, resourceText } from '../message/refusal.js';
import { type FieldTable, type FieldValue, fieldOf, integerOf, textField, textOf, withField } from '../wire/fields.js';
import type { QueueSpec, QueueType } from './ports.js';
import { failed, TYPE_NAMES, textIn } from './values.js';

/** Returns what is wrong with an argument, in the words of RabbitMQ. */
type Check = (value: FieldValue, all: FieldTable) => string | null;

/** Ten years, which is RabbitMQ's limit. */
const EXPIRY_MS_MAX = 315_360_000_000;
export const SEGMENT_BYTES_MAX = 3_000_000_000;
export const MAX_AGE: RegExp = /^0*[1-9]\d*[YMDhms]$/;
export const OVERFLOWS = ['drop-head', 'reject-publish', 'reject-publish-dlx'] as const;
export const LEADER_LOCATORS: readonly string[] = ['client-local', 'balanced', 'random', 'least-leaders'];
export const DEAD_LETTER_STRATEGIES: readonly string[] = ['at-most-once', 'at-least-once'];
const TYPES: readonly QueueType[] = ['classic', 'quorum', 'stream'];

function integer(check: (value: number, shown: unknown) => string | null = () => null): Check {
  return (field) => {
    const value = integerOf(field);
    if (value === undefined) return `"expected integer, got ${TYPE_NAMES[field.type]}"`;
    return value < 0 ? `{value_negative,${field.value}}` : check(value, field.value);
  };
}

function text(check: (value: string, all: FieldTable) => string | null = () => null): Check {
  return (field, all) => {
    const value = textOf(field);
    return value === undefined ? `{unacceptable_type,${TYPE_NAMES[field.type]}}` : check(value, all);
  };
}

function oneOf(known: readonly string[], fault: string): Check {
  return text((value) => (known.includes(value) ? null : fault));
}

const notZero = (value: number): string | null => (value === 0 ? '{value_zero,0}' : null);
const expiry = (value: number, shown: unknown): string | null => (value > EXPIRY_MS_MAX ? `{value_too_large,${shown}}` : null);
/** Exchange names and routing keys are short strings in a delivery. */
const short = (value: string): string | null => (Buffer.byteLength(value) > 255 ? 'longer_than_255_bytes' : null);
const anything: Check = () => null;

const CLASSIC: readonly QueueType[] = ['classic'];
const QUORUM: readonly QueueType[] = ['quorum'];
const STREAM: readonly QueueType[] = ['stream'];
const QUEUES: readonly QueueType[] = ['classic', 'quorum'];

/** The arguments that have a meaning, and the types of queue that take them. Other arguments are stored, and are not compared. */
const ARGUMENTS: ReadonlyMap<string, readonly [types: readonly QueueType[], check: Check]> = new Map([
  ['x-expires', [QUEUES, integer((value, shown) => notZero(value) ?? expiry(value, shown))]],
  ['x-message-ttl', [QUEUES, integer(expiry)]],
  ['x-dead-letter-exchange', [QUEUES, text(short)]],
  [
    'x-dead-letter-routing-key',
    [QUEUES, text((key, all) => (fieldOf(all, 'x-dead-letter-exchange') === undefined ? 'routing_key_but_no_dlx_defined' : short(key)))],
  ],
  ['x-dead-letter-strategy', [QUORUM, oneOf(DEAD_LETTER_STRATEGIES, 'invalid_dlx_strategy')]],
  ['x-max-length', [QUEUES, integer()]],
  ['x-max-length-bytes', [TYPES, integer()]],
  ['x-max-in-memory-length', [QUORUM, integer()]],
  ['x-max-in-memory-bytes', [QUORUM, integer()]],
  ['x-max-priority', [CLASSIC, integer((value, shown) => (value > 255 ? `{max_value_exceeded,${shown}}` : null))]],
  ['x-overflow', [QUEUES, oneOf(OVERFLOWS, 'invalid_overflow')]],
  ['x-queue-mode', [CLASSIC, text((mode) => (mode === 'default' || mode === 'lazy' ? null : `"unsupported queue mode '${mode}'"`))]],
  ['x-queue-version', [CLASSIC, integer((value, shown) => (value === 1 || value === 2 ? null : `"unsupported queue version '${shown}'"`))]],
  ['x-single-active-consumer', [QUEUES, ({ type }) => (type === 't' ? null : `{unacceptable_type,${TYPE_NAMES[type]}}`)]],
  ['x-queue-type', [TYPES, text((type) => (TYPES.some((known) => known === type) ? null : `"unsupported queue type '${type}'"`))]],
  ['x-consumer-timeout', [QUEUES, integer()]],
  ['x-consumer-disconnected-timeout', [QUORUM, integer()]],
  ['x-quorum-initial-group-size', [QUORUM, integer(notZero)]],
  ['x-delivery-limit', [QUORUM, anything]],
  ['x-delayed-retry-type', [QUORUM, anything]],
  ['x-delayed-retry-min', [QUORUM, anything]],
  ['x-delayed-retry-max', [QUORUM, anything]],
  ['x-max-age', [STREAM, text((age) => (MAX_AGE.test(age) ? null : 'invalid_max_age'))]],
  ['x-stream-max-segment-size-bytes', [STREAM, integer()]],
  ['x-stream-filter-size-bytes', [STREAM, integer()]],
  ['x-initial-cluster-size', [STREAM, integer(notZero)]],
  ['x-queue-master-locator', [CLASSIC, anything]],
  ['x-queue-leader-locator', [TYPES, oneOf(LEADER_LOCATORS, 'invalid_queue_locator_arg')]],
  ['x-member-placement-tag', [QUORUM, text((tag) => (tag === '' ? 'invalid_member_placement_tag_arg' : null))]],
]);

export function isQueueArgument(name: string): boolean {
  return ARGUMENTS.has(name);
}

/** @param first these come first, without their `x-`. */
function argumentsFor(type: QueueType, first: readonly string[] = []): string[] {
  const all = [...ARGUMENTS].filter(([, [types]]) => types.includes(type)).map(([name]) => name);
  return [...new Set([...first.map((name) => `x-${name}`), ...all])];
}

/**
 * The arguments that a second declaration must repeat, in RabbitMQ's order: an error names the first one that differs. RabbitMQ has never
 * compared the consumer timeout of a classic queue.
 */
export const COMPARED_ARGUMENTS: Readonly<Record<QueueType, readonly string[]>> = {
  classic: argumentsFor('classic').filter((name) => name !== 'x-consumer-timeout'),
  quorum: argumentsFor('quorum', [
    'dead-letter-exchange',
    'dead-letter-routing-key',
    'dead-letter-strategy',
    'expires',
    'max-length',
    'max-length-bytes',
    'max-in-memory-length',
    'max-in-memory-bytes',
    'overflow',
    'single-active-consumer',
    'queue-type',
    'quorum-initial-group-size',
    'delivery-limit',
    'message-ttl',
    'queue-leader-locator',
    'consumer-disconnected-timeout',
  ]),
  stream: argumentsFor('stream'),
};

/** The declaration as it is stored and compared. It always names its type, and an exclusive queue is not durable. */
export function completeQueue(vhost: Pick<Vhost, 'defaultQueueType'>, queue: QueueSpec): QueueSpec {
  const isDurable = queue.isDurable && !queue.isExclusive;
  const all = withField(queue.arguments, 'x-name-prefix', null);
  const given = fieldOf(all, 'x-queue-type');
  if (given !== undefined && !['', 'undefined'].includes(textOf(given) ?? '?')) return { ...queue, isDurable, arguments: all };
  const type = isDurable && !queue.isAutoDelete ? vhost.defaultQueueType : 'classic';
  return { ...queue, isDurable, arguments: withField(all, 'x-queue-type', textField(type)) };
}

/** The type that a declaration asks for. An unknown type counts as classic here, and `checkNewQueue` refuses it. */
export function queueTypeOf(vhost: Pick<Vhost, 'defaultQueueType'>, queue: QueueSpec): QueueType {
  return typeIn(completeQueue(vhost, queue).arguments);
}

export function typeIn(all: FieldTable): QueueType {
  const name = textIn(all, 'x-queue-type');
  return TYPES.find((type) => type === name) ?? 'classic';
}

/** The name of a type in RabbitMQ's errors. */
export function moduleOf(type: QueueType): string {
  return `rabbit_${type}_queue`;
}

/** @param queue a result of `completeQueue`. */
export function checkNewQueue(vhost: string, queue: QueueSpec): Refusal | null {
  const resource = resourceText('queue', queue.name, vhost);
  const all = queue.arguments;
  const type = typeIn(all);
  for (const name of ['x-queue-type', ...argumentsFor(type)]) {
    const value = fieldOf(all, name);
    const fault = value && ARGUMENTS.get(name)?.[1](value, all);
    if (fault) return failed(`invalid arg '${name}' for ${resource}: ${fault}`);
  }
  const foreign = all.find(([name]) => ARGUMENTS.get(name)?.[0].includes(type) === false);
  if (foreign !== undefined) return failed(`invalid arg '${foreign[0]}' for ${resource} of queue type ${moduleOf(type)}`);
  if (type === 'classic') return null;
  if (queue.isAutoDelete) return failed(`invalid property 'auto-delete' for ${resource}`);
  if (queue.isExclusive) return failed(`invalid property 'exclusive-owner' for ${resource}`);
  if (!queue.isDurable) return failed(`invalid property 'non-durable' for ${resource}`);
  const segmentBytes = integerOf(fieldOf(all, 'x-stream-max-segment-size-bytes')) ?? 0;
  if (segmentBytes > SEGMENT_BYTES_MAX) return failed('Exceeded max value for x-stream-max-segment-size-bytes');
  const filterBytes = integerOf(fieldOf(all, 'x-stream-filter-size-bytes')) ?? 16;
  return filterBytes < 16 || filterBytes > 255 ? failed('Invalid value for x-stream-filter-size-bytes') : null;
}
