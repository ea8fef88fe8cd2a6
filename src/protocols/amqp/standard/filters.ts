import { areEqual } from '../../../wire/selector/operators.js';
import { compileSelector, type Expression } from '../../../wire/selector/selector.js';
import { type Operand, SelectorFault, toOperand } from '../../../wire/selector/tokens.js';
import type { Message } from '../message/ports.js';
import { type FieldTable, type FieldValue, longField, textField } from '../wire/fields.js';
import { descriptorKey } from './codec/composites.js';
import { DEFINITIONS } from './codec/definitions.js';
import { integerIn, type Pair, type Pairs, textIn, type Value } from './codec/values.js';
import { Fault } from './errors.js';
import { toField, toSeconds } from './message/fields.js';
import { type BareMessage, bareMessageOf } from './message/outbound.js';

const EXPRESSIONS_MAX = 4;
const FILTER_FIELDS_MAX = 16;
const PRIORITY_DEFAULT = 4;

type ExpressionKind = 'properties' | 'application-properties' | 'sql' | 'jms';

const KIND_BY_DESCRIPTOR: ReadonlyMap<unknown, ExpressionKind> = new Map<unknown, ExpressionKind>([
  [0x173, 'properties'],
  ['amqp:properties-filter', 'properties'],
  [0x174, 'application-properties'],
  ['amqp:application-properties-filter', 'application-properties'],
  [0x120, 'sql'],
  ['amqp:sql-filter', 'sql'],
  [0x468c_0000_0004, 'jms'],
  ['apache.org:selector-filter:string', 'jms'],
]);

type PropertyName = keyof typeof DEFINITIONS.properties.fields;

/** Filters write `reply-to` or `reply_to` for `replyTo`. */
const PROPERTY_BY_NAME: ReadonlyMap<string, PropertyName> = new Map(
  (Object.keys(DEFINITIONS.properties.fields) as PropertyName[]).flatMap((property) =>
    ['-', '_'].map((separator) => [property.replace(/[A-Z]/g, (letter) => separator + letter.toLowerCase()), property] as const),
  ),
);

/** The headers of JMS as the AMQP JMS mapping has them. */
const FIELD_BY_JMS_HEADER: ReadonlyMap<string, string> = new Map([
  ['JMSPriority', 'header.priority'],
  ['JMSMessageID', 'properties.message_id'],
  ['JMSCorrelationID', 'properties.correlation_id'],
  ['JMSTimestamp', 'properties.creation_time'],
  ['JMSExpiration', 'properties.absolute_expiry_time'],
  ['JMSType', 'properties.subject'],
  ['JMSXUserID', 'properties.user_id'],
  ['JMSXGroupID', 'properties.group_id'],
  ['JMSXGroupSeq', 'properties.group_sequence'],
]);

/** A message while its filters are evaluated. Each application property is decoded once. */
interface Subject extends Omit<BareMessage, 'applicationProperties'> {
  readonly applicationProperties: ReadonlyMap<unknown, Value>;
}

type Test = (subject: Subject) => boolean;

export interface Filters {
  /** The filters that are applied, for the broker's attach. */
  readonly inForce: Pairs;
  /** The arguments of the subscription. */
  readonly arguments: FieldTable;
  readonly filter: ((message: Message) => boolean) | undefined;
}

/** Unknown filters are not in force. An expression that cannot be applied is refused, so that no client gets messages it has excluded. */
export function parseFilters(wanted: Pairs, isStream: boolean, nowMs: () => number): Filters | Fault {
  const inForce: Pair[] = [];
  const fields: [string, FieldValue][] = [];
  const tests: Test[] = [];
  for (const pair of wanted) {
    const [key, filter] = pair;
    // Old clients name a stream filter by its key alone.
    const [descriptor, value] = filter.type === 'described' ? [descriptorKey(filter.descriptor), filter.value] : [textIn(key), filter];
    const kind = KIND_BY_DESCRIPTOR.get(descriptor);
    if (kind === undefined) {
      const field = isStream ? toStreamArgument(descriptor, value) : undefined;
      if (field === undefined) continue;
      fields.push(field);
    } else if (kind !== 'jms' || textIn(value)?.trim() !== '') {
      if (!isStream) return new Fault('not-implemented', 'only streams support filter expressions');
      if (tests.length === EXPRESSIONS_MAX) return new Fault('invalid-field', `a source can have ${EXPRESSIONS_MAX} filter expressions`);
      try {
        tests.push(compileExpression(kind, value, nowMs));
      } catch (error) {
        if (error instanceof SelectorFault) return new Fault('invalid-field', `invalid ${kind} filter: ${error.message}`);
        throw error;
      }
    }
    inForce.push(pair);
  }
  return { inForce, arguments: fields, filter: tests.length === 0 ? undefined : (message) => passes(message, tests) };
}

function passes(message: Message, tests: readonly Test[]): boolean {
  const { priority, properties, applicationProperties: pairs = [] } = bareMessageOf(message);
  const applicationProperties = new Map<unknown, Value>();
  for (const [key, value] of pairs) if (!applicationProperties.has(key.value)) applicationProperties.set(key.value, value);
  const subject = { priority, properties, applicationProperties };
  return tests.every((test) => test(subject));
}

function toStreamArgument(descriptor: unknown, value: Value): [string, FieldValue] | undefined {
  const text = textIn(value);
  switch (descriptor) {
    case 'rabbitmq:stream-offset-spec': {
      if (value.type === 'timestamp') return ['x-stream-offset', { type: 'T', value: toSeconds(value.value) }];
      if (text !== undefined) return ['x-stream-offset', textField(text)];
      const offset = integerIn(value) ?? -1;
      return offset < 0 ? undefined : ['x-stream-offset', longField(Math.min(offset, Number.MAX_SAFE_INTEGER))];
    }
    case 'rabbitmq:stream-filter': {
      const field = toField(value);
      return field?.type === 'S' || field?.type === 'A' ? ['x-stream-filter', field] : undefined;
    }
    case 'rabbitmq:stream-match-unfiltered':
      return value.type === 'boolean' ? ['x-stream-match-unfiltered', { type: 't', value: value.value }] : undefined;
    default:
      return undefined;
  }
}

function compileExpression(kind: ExpressionKind, value: Value, nowMs: () => number): Test {
  if (kind === 'sql' || kind === 'jms') {
    if (value.type !== 'string') throw new SelectorFault('it is not a string');
    const isJms = kind === 'jms';
    const field = (name: string, isDelimited: boolean): Expression<Subject> | undefined => {
      const header = isJms ? FIELD_BY_JMS_HEADER.get(name) : undefined;
      if (header !== undefined) return sectionField(header);
      return isJms || isDelimited || !name.includes('.') ? applicationProperty(name) : sectionField(name);
    };
    return compileSelector(value.value, { isJms, field, nowMs });
  }
  if (value.type !== 'map' || value.value.length === 0 || value.value.length > FILTER_FIELDS_MAX) {
    throw new SelectorFault(`it is not a map of 1 to ${FILTER_FIELDS_MAX} fields`);
  }
  const tests = value.value.map(([key, reference]): Test => {
    const name = textIn(key);
    const field = name === undefined ? undefined : kind === 'properties' ? property(name) : applicationProperty(name);
    if (field === undefined) throw new SelectorFault(`there is no field ${name ?? 'with such a key'}`);
    if (reference.type === 'null') return (subject) => kind === 'properties' || subject.applicationProperties.has(name);
    const matches = compileReference(reference);
    return (subject) => matches(field(subject));
  });
  return (subject) => tests.every((test) => test(subject));
}

/** A string may begin with `&p:` to match a prefix, with `&s:` to match a suffix, or with `&&` for a plain ampersand. */
function compileReference(reference: Value): (operand: Operand) => boolean {
  let wanted = operandOf(reference);
  if (wanted === null) throw new SelectorFault('a value is not of a simple type');
  if (wanted instanceof Uint8Array) wanted = Buffer.from(wanted);
  if (reference.type === 'string' && reference.value.startsWith('&')) {
    const affix = reference.value.slice(3);
    if (reference.value.startsWith('&p:')) return (operand) => typeof operand === 'string' && operand.startsWith(affix);
    if (reference.value.startsWith('&s:')) return (operand) => typeof operand === 'string' && operand.endsWith(affix);
    if (!reference.value.startsWith('&&')) throw new SelectorFault('a string begins with & but not with &p:, &s: or &&');
    wanted = reference.value.slice(1);
  }
  return (operand) => areEqual(operand, wanted);
}

function sectionField(qualifiedName: string): Expression<Subject> | undefined {
  const dot = qualifiedName.indexOf('.');
  const name = qualifiedName.slice(dot + 1);
  switch (qualifiedName.slice(0, dot)) {
    case 'header':
    case 'h':
      return name === 'priority' ? (subject) => subject.priority ?? PRIORITY_DEFAULT : undefined;
    case 'properties':
    case 'p':
      return property(name);
    case 'application_properties':
    case 'application-properties':
    case 'a':
      return applicationProperty(name);
    default:
      return undefined;
  }
}

function property(name: string): Expression<Subject> | undefined {
  const known = PROPERTY_BY_NAME.get(name);
  if (known === undefined) return undefined;
  return ({ properties }) => {
    const field = properties?.[known];
    if (typeof field === 'bigint') return toOperand(field);
    return typeof field === 'object' && !(field instanceof Uint8Array) ? operandOf(field) : (field ?? null);
  };
}

function applicationProperty(name: string): Expression<Subject> {
  return (subject) => operandOf(subject.applicationProperties.get(name));
}

function operandOf(value: Value | undefined): Operand {
  const plain = value?.value;
  if (typeof plain === 'bigint') return toOperand(plain);
  return plain === undefined || (typeof plain === 'object' && !(plain instanceof Uint8Array)) ? null : plain;
}
