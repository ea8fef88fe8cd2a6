import { ExpressionFault } from '../../../base/expression-syntax.js';
import { NamePattern } from '../../../base/name-pattern.js';
import type { Task } from '../../../base/task.js';
import type { Refusal } from '../message/refusal.js';
import type { PolicyDefinition, PolicySpec, QueueType } from './ports.js';
import { DEAD_LETTER_STRATEGIES, LEADER_LOCATORS, MAX_AGE, OVERFLOWS, SEGMENT_BYTES_MAX } from './queue-arguments.js';
import { failed } from './values.js';

const PATTERN_LENGTH_MAX = 1024;

interface Key {
  readonly isValid: (value: unknown) => boolean;
  /** Completes "... is not a valid". */
  readonly what: string;
  /** A policy with this key does not apply to queues of these types. */
  readonly notFor?: readonly QueueType[];
  /** How an operator policy overrides a policy. Undefined: operator policies do not have this key. */
  readonly merge?: 'stricter' | 'greater' | 'operator';
}

const from =
  (least: number, most: number = Number.MAX_SAFE_INTEGER) =>
  (value: unknown): boolean =>
    typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most;
const oneOf =
  (known: readonly string[]) =>
  (value: unknown): boolean =>
    typeof value === 'string' && known.includes(value);
const isName = (value: unknown): boolean => typeof value === 'string' && Buffer.byteLength(value) <= 255;

const STREAMS: readonly QueueType[] = ['stream'];
const ALL_BUT_QUORUM: readonly QueueType[] = ['classic', 'stream'];
const ALL_BUT_CLASSIC: readonly QueueType[] = ['quorum', 'stream'];
const ALL_BUT_STREAMS: readonly QueueType[] = ['classic', 'quorum'];

const KEYS: ReadonlyMap<string, Key> = new Map(
  Object.entries<Key>({
    'alternate-exchange': { isValid: isName, what: 'alternate exchange name' },
    'consumer-disconnected-timeout': { isValid: from(0), what: 'consumer disconnected timeout' },
    'consumer-timeout': { isValid: from(0), what: 'consumer timeout' },
    'dead-letter-exchange': { isValid: isName, what: 'dead letter exchange name', notFor: STREAMS },
    'dead-letter-routing-key': { isValid: isName, what: 'dead letter routing key', notFor: STREAMS },
    'dead-letter-strategy': { isValid: oneOf(DEAD_LETTER_STRATEGIES), what: 'dead letter strategy', notFor: ALL_BUT_QUORUM },
    'message-ttl': { isValid: from(0), what: 'message TTL', notFor: STREAMS, merge: 'stricter' },
    expires: { isValid: from(1), what: 'queue expiry', notFor: STREAMS, merge: 'stricter' },
    'max-length': { isValid: from(0), what: 'maximum length', notFor: STREAMS, merge: 'stricter' },
    'max-length-bytes': { isValid: from(0), what: 'maximum length in bytes', merge: 'stricter' },
    'max-in-memory-length': { isValid: from(0), what: 'maximum memory in bytes', notFor: ALL_BUT_QUORUM, merge: 'stricter' },
    'max-in-memory-bytes': { isValid: from(0), what: 'maximum memory in bytes', notFor: ALL_BUT_QUORUM, merge: 'stricter' },
    'queue-mode': { isValid: oneOf(['default', 'lazy']), what: 'queue-mode value', notFor: ALL_BUT_CLASSIC },
    'queue-version': { isValid: from(1, 2), what: 'queue-version value', merge: 'operator' },
    overflow: { isValid: oneOf(OVERFLOWS), what: 'overflow value', notFor: STREAMS, merge: 'operator' },
    'delivery-limit': { isValid: from(Number.MIN_SAFE_INTEGER), what: 'delivery limit', notFor: ALL_BUT_QUORUM, merge: 'stricter' },
    'max-age': { isValid: (age) => isName(age) && MAX_AGE.test(String(age)), what: 'max age', notFor: ALL_BUT_STREAMS },
    'stream-max-segment-size-bytes': { isValid: from(0, SEGMENT_BYTES_MAX), what: 'segment size', notFor: ALL_BUT_STREAMS },
    'stream-filter-size-bytes': { isValid: from(16, 255), what: 'filter size. Valid range is 16-255' },
    'queue-leader-locator': { isValid: oneOf(LEADER_LOCATORS), what: 'queue leader locator value' },
    'queue-master-locator': { isValid: isName, what: 'master locator', notFor: ALL_BUT_CLASSIC, merge: 'operator' },
    'initial-cluster-size': { isValid: from(0), what: 'cluster size', notFor: ALL_BUT_STREAMS },
    'target-group-size': { isValid: from(1), what: 'qq target count value', notFor: ALL_BUT_QUORUM, merge: 'greater' },
    'member-placement-tag': {
      isValid: (tag) => isName(tag) && tag !== '',
      what: 'member-placement-tag value. Must be a non-empty string',
      merge: 'operator',
    },
    'delayed-retry-type': {
      isValid: oneOf(['all', 'failed', 'returned', 'disabled']),
      what: 'delayed retry type. Must be one of: all, failed, returned, disabled',
      merge: 'operator',
    },
    'delayed-retry-min': { isValid: from(1), what: 'delayed retry minimum delay. Must be a positive integer', merge: 'greater' },
    'delayed-retry-max': { isValid: from(1), what: 'delayed retry maximum delay. Must be a positive integer', merge: 'stricter' },
  }),
);

export type PolicyTarget = QueueType | 'exchange';

const TARGETS: Readonly<Record<PolicySpec['applyTo'], readonly PolicyTarget[]>> = {
  all: ['exchange', 'classic', 'quorum', 'stream'],
  exchanges: ['exchange'],
  queues: ['classic', 'quorum', 'stream'],
  classic_queues: ['classic'],
  quorum_queues: ['quorum'],
  streams: ['stream'],
};

/** The lesser of two limits. A negative one means that there is no limit. */
export function stricterLimit(left: number, right: number): number {
  return left < 0 || right < 0 ? Math.max(left, right) : Math.min(left, right);
}

export function checkPolicy({ name, pattern, applyTo, priority, definition, isOperator }: PolicySpec): Refusal | null {
  if (name === '' || !isName(name)) return failed('the name of a policy must have 1 to 255 bytes');
  if (!Number.isFinite(priority)) return failed(`priority should be a number, actually was ${priority}`);
  if (!Object.hasOwn(TARGETS, applyTo))
    return failed(
      `apply-to '${applyTo}' unrecognised; should be one of: 'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges', or 'all'`,
    );
  const settings = Object.entries(definition);
  if (settings.length === 0) return failed('no policy provided');
  const unknown = settings.filter(([key]) => (isOperator ? KEYS.get(key)?.merge : KEYS.get(key)) === undefined);
  if (unknown.length > 0)
    return failed(`[${unknown.map(([key, value]) => `{${showTerm(key)},${showTerm(value)}}`)}] are not recognised policy settings`);
  for (const [key, value] of settings) {
    const known = KEYS.get(key);
    if (known?.isValid(value) === false) return failed(`${showTerm(value)} is not a valid ${known.what}`);
  }
  const { 'delayed-retry-type': retry = 'disabled', 'delayed-retry-min': min, 'delayed-retry-max': max } = definition;
  if (retry !== 'disabled' && min === undefined) return failed(`delayed-retry-min is required when delayed-retry-type is ${retry}`);
  if (Number(max) < Number(min)) return failed(`delayed-retry-max (${max}) must not be smaller than delayed-retry-min (${min})`);
  return checkPattern(pattern);
}

function checkPattern(pattern: string): Refusal | null {
  if (pattern.length > PATTERN_LENGTH_MAX) return failed(`pattern is longer than ${PATTERN_LENGTH_MAX} characters`);
  try {
    new NamePattern(pattern);
    return null;
  } catch (error) {
    if (error instanceof ExpressionFault) return failed(`pattern should be regular expression but is invalid: ${error.message}`);
    throw error;
  }
}

function showTerm(value: unknown): string {
  return typeof value === 'string' ? `<<"${value}">>` : typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** The policies that apply to a queue or an exchange, and their merged definition. */
export interface Applied {
  readonly policy: string | null;
  readonly operatorPolicy: string | null;
  readonly effectivePolicy: PolicyDefinition;
}

/** A policy that has passed `checkPolicy`. */
export class Policy {
  readonly id: number;
  readonly vhostId: number;
  readonly spec: PolicySpec;
  readonly #targets: readonly PolicyTarget[];
  /** It is compiled at its first use, because only the home matches policies. */
  #pattern: NamePattern | undefined;

  constructor(id: number, vhostId: number, spec: PolicySpec) {
    const excluded: readonly PolicyTarget[] = Object.keys(spec.definition).flatMap((key) => KEYS.get(key)?.notFor ?? []);
    this.id = id;
    this.vhostId = vhostId;
    this.spec = spec;
    this.#targets = TARGETS[spec.applyTo].filter((target) => !excluded.includes(target));
  }

  matches(target: PolicyTarget, name: string): boolean {
    if (!this.#targets.includes(target)) return false;
    this.#pattern ??= new NamePattern(this.spec.pattern);
    return this.#pattern.test(name);
  }
}

/** Finds the policy and the operator policy of the highest priority. It yields after each pattern, so that the caller can end its turn. */
export function* matchPolicies(policies: Iterable<Policy>, target: PolicyTarget, name: string): Task<Applied> {
  let policy: PolicySpec | undefined;
  let operator: PolicySpec | undefined;
  for (const candidate of policies) {
    const { spec } = candidate;
    if (!outranks(spec, spec.isOperator ? operator : policy)) continue;
    if (!candidate.matches(target, name)) yield;
    else if (spec.isOperator) operator = spec;
    else policy = spec;
  }
  const effectivePolicy = { ...policy?.definition };
  for (const [key, value] of Object.entries(operator?.definition ?? {})) effectivePolicy[key] = merge(key, effectivePolicy[key], value);
  return { policy: policy?.name ?? null, operatorPolicy: operator?.name ?? null, effectivePolicy };
}

/** RabbitMQ leaves the choice among equal priorities open. Here the first name wins. */
function outranks(spec: PolicySpec, best: PolicySpec | undefined): boolean {
  return best === undefined || spec.priority > best.priority || (spec.priority === best.priority && spec.name < best.name);
}

function merge(key: string, value: unknown, operatorValue: unknown): unknown {
  const how = KEYS.get(key)?.merge;
  if (how === 'operator' || typeof value !== 'number' || typeof operatorValue !== 'number') return operatorValue;
  return how === 'greater' ? Math.max(value, operatorValue) : stricterLimit(value, operatorValue);
}
