import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { BadValue, type Value } from '../../base/values.js';
import { integerOf, type Message, messagesOf, restoreSign, shortFloat, textOf } from './data-types.js';
import { DEPTH_MAX, type Field, isMessage, MESSAGES, type MessageName, VALUES_MAX, wireTypeOf } from './messages.js';

/** Reads one payload within limits of depth and size. The signs of metrics are left to the caller, who knows the birth. */
export class PayloadReader {
  #values = 0;

  /** @throws BadValue. */
  read(bytes: Uint8Array): Message {
    try {
      return this.#message('Payload', new BinaryReader(bytes), bytes.length, 0);
    } catch (error) {
      throw new BadValue(`the payload cannot be read as Sparkplug B: ${(error as Error).message}`, { cause: error });
    }
  }

  count(values: number): void {
    this.#values += values;
    if (this.#values > VALUES_MAX) throw new BadValue(`the message has more than ${VALUES_MAX} values`);
  }

  #message(name: MessageName, reader: BinaryReader, end: number, depth: number): Message {
    if (depth > DEPTH_MAX) throw new BadValue(`it is nested more than ${DEPTH_MAX} levels deep`);
    const message: Message = {};
    while (reader.pos < end) {
      this.count(1);
      const [number, wireType] = reader.tag();
      const field = MESSAGES[name].at(number - 1);
      if (field !== undefined) this.#field(message, field, wireType, reader, depth);
      else if (wireType !== WireType.StartGroup) reader.skip(wireType);
      else throw new BadValue('it looks like JSON or another format');
    }
    if (reader.pos > end) throw new BadValue(`a ${name} is cut off`);
    for (const field of MESSAGES[name]) if (field.isRepeated) message[field.name] ??= [];
    if (name === 'Parameter' || name === 'PropertyValue') restoreSign(message, message.type);
    for (const row of messagesOf(message.rows)) {
      for (const [column, element] of messagesOf(row.elements).entries()) restoreSign(element, (message.types as Value[])[column]);
    }
    return message;
  }

  #field(message: Message, { name, type, isRepeated }: Field, wireType: WireType, reader: BinaryReader, depth: number): void {
    const isPacked = isRepeated && type === 'uint32' && wireType === WireType.LengthDelimited;
    if (!isPacked && wireType !== wireTypeOf(type)) throw new BadValue(`the field ${name} has the wrong wire type`);
    if (!isRepeated) {
      message[name] = this.#value(type, reader, depth);
      return;
    }
    message[name] ??= [];
    const items = message[name] as Value[];
    if (!isPacked) {
      items.push(this.#value(type, reader, depth));
      return;
    }
    const packed = new BinaryReader(reader.bytes());
    this.count(packed.len);
    while (packed.pos < packed.len) items.push(packed.uint32());
  }

  #value(type: Field['type'], reader: BinaryReader, depth: number): Value {
    if (isMessage(type)) {
      const length = reader.uint32();
      return this.#message(type, reader, reader.pos + length, depth + 1);
    }
    if (type === 'uint64') return integerOf(BigInt(reader.uint64()));
    if (type === 'float') return shortFloat(reader.float());
    return type === 'string' ? textOf(reader.bytes()) : reader[type]();
  }
}
