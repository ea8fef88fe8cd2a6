import type { BinaryWriter } from '@bufbuild/protobuf/wire';
import { BadValue, type Fields, isFields, type Value } from '../../base/values.js';
import { shortFloat, withoutSign, wrapped } from './data-types.js';
import { DEPTH_MAX, isMessage, MESSAGES, type MessageName, type Scalar, VALUE_FIELDS, wireTypeOf } from './messages.js';

/** @param columnType the data types of a data set's row, or that of one of its elements. @throws BadValue. */
export function writeMessage(writer: BinaryWriter, name: MessageName, message: Value, depth: number, columnType?: Value): void {
  if (!isFields(message)) throw new BadValue(`a ${name} of Sparkplug must be a map`);
  if (depth > DEPTH_MAX) throw new BadValue(`the message is nested more than ${DEPTH_MAX} levels deep`);
  checkNames(name, message);
  const dataType = message.datatype ?? message.type ?? message.types ?? columnType;
  for (const [place, { name: fieldName, type, isRepeated }] of MESSAGES[name].entries()) {
    const value = message[fieldName];
    if (!isPresent(value)) continue;
    const items = isRepeated ? value : [value];
    if (!Array.isArray(items)) throw new BadValue(`Sparkplug's field ${fieldName} must be an array`);
    for (const [index, item] of items.entries()) {
      writer.tag(place + 1, wireTypeOf(type));
      if (isMessage(type)) {
        writeMessage(writer.fork(), type, item, depth + 1, name === 'Row' && Array.isArray(dataType) ? dataType[index] : message.types);
        writer.join();
      } else if (writeScalar(writer, type, item, VALUE_FIELDS.includes(fieldName), dataType) === null) {
        throw new BadValue(`Sparkplug's field ${fieldName} cannot hold its value exactly`);
      }
    }
  }
}

function isPresent(value: Value): boolean {
  return value !== undefined && value !== null;
}

/** The decoder adds `value` to a metric as a copy of its typed field, so `value` is allowed beside such a field. */
function checkNames(name: MessageName, message: Fields): void {
  const names = Object.keys(message).filter((key) => isPresent(message[key]));
  const typed = names.filter((key) => VALUE_FIELDS.includes(key));
  if (typed.length > 1) throw new BadValue(`a ${name} of Sparkplug cannot have both ${typed[0]} and ${typed[1]}`);
  for (const key of names) {
    if (MESSAGES[name].some((field) => field.name === key) || (key === 'value' && typed.length === 1)) continue;
    const hint = key === 'value' ? '; use int_value, double_value or another typed field' : '';
    throw new BadValue(`a ${name} of Sparkplug has no field ${JSON.stringify(key.slice(0, 64))}${hint}`);
  }
}

/** @returns null if the value does not fit. */
function writeScalar(writer: BinaryWriter, type: Scalar, value: Value, isTyped: boolean, dataType: Value): BinaryWriter | null {
  switch (type) {
    case 'bool':
      return typeof value === 'boolean' ? writer.bool(value) : null;
    case 'string':
      return typeof value === 'string' && !/\p{Surrogate}/u.test(value) ? writer.string(value) : null;
    case 'bytes': {
      if (typeof value !== 'string') return value instanceof Uint8Array ? writer.bytes(value) : null;
      // Bytes that went through JSON are base64.
      const bytes = Buffer.from(value, 'base64');
      return bytes.toString('base64') === value ? writer.bytes(bytes) : null;
    }
    case 'double':
      return typeof value === 'number' ? writer.double(value) : null;
    case 'float': {
      if (typeof value !== 'number') return null;
      const float = Math.fround(value);
      return Object.is(float, value) || shortFloat(float) === value ? writer.float(float) : null;
    }
    default: {
      if (typeof value !== 'bigint' && !(typeof value === 'number' && Number.isSafeInteger(value))) return null;
      const integer = BigInt(value);
      const bits = type === 'uint32' ? 32 : 64;
      const unsigned = BigInt.asUintN(bits, isTyped ? withoutSign(integer, dataType) : integer);
      const withoutType = integer < 0n && isTyped ? BigInt.asIntN(bits, unsigned) : unsigned;
      const readBack = isTyped && isPresent(dataType) ? wrapped(unsigned, dataType) : withoutType;
      if (readBack !== integer) return null;
      return bits === 32 ? writer.uint32(Number(unsigned)) : writer.uint64(unsigned);
    }
  }
}
