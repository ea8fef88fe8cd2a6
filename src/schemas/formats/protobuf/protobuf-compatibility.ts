import { type DescField, type DescFile, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { messagesOf } from './protobuf-codec.js';

/* "Updating a message type" of Protobuf's language guide. As in Confluent's registry, messages and fields of a oneof must also stay. */

export function protobufIncompatibilities(reader: DescFile, writer: DescFile): string[] {
  if (reader.proto.package !== writer.proto.package)
    return [`the reader has the package "${reader.proto.package}", and the writer "${writer.proto.package}"`];
  const faults: string[] = [];
  const byName = new Map(messagesOf(reader).map((message) => [message.typeName, message]));
  // The set grows by the imported messages that fields use.
  const pending = new Set(messagesOf(writer));
  for (const written of pending) {
    const read = byName.get(written.typeName);
    if (read === undefined) {
      faults.push(`the reader lacks the message ${written.typeName}`);
      continue;
    }
    faults.push(...fieldFaults(read, written).map((fault) => `${written.typeName}: ${fault}`));
    for (const { number, message } of written.fields) {
      const other = fieldOf(read, number)?.message;
      if (message === undefined || other?.typeName !== message.typeName) continue;
      byName.set(other.typeName, other);
      pending.add(message);
    }
  }
  return faults;
}

function fieldOf({ fields }: DescMessage, number: number): DescField | undefined {
  return fields.find((field) => field.number === number);
}

function isRequired(field: DescField | undefined): boolean {
  return field?.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED;
}

/** Types with the same encoding can replace each other. */
function scalarEncoding(scalar: ScalarType = ScalarType.INT32): string {
  const name = ScalarType[scalar].toLowerCase();
  if (/^u?int|bool/.test(name)) return 'varint';
  if (name.startsWith('sint')) return 'zigzag varint';
  return name === 'string' || name === 'bytes' ? 'string or bytes' : name.replace('sfixed', 'fixed');
}

function encodingOf(field: DescField): string {
  const value = field.message?.typeName ?? scalarEncoding(field.scalar);
  if (field.fieldKind === 'map') return `map<${scalarEncoding(field.mapKey)}, ${value}>`;
  if ('delimitedEncoding' in field && field.delimitedEncoding) return `group ${value}`;
  return field.fieldKind === 'list' && field.message === undefined && value !== 'string or bytes' ? `repeated ${value}` : value;
}

function fieldFaults(reader: DescMessage, writer: DescMessage): string[] {
  const faults: string[] = [];
  for (const written of writer.fields) {
    const read = fieldOf(reader, written.number);
    if (read !== undefined && encodingOf(read) !== encodingOf(written))
      faults.push(`field ${read.number} is read as ${encodingOf(read)} and written as ${encodingOf(written)}`);
    if (read === undefined && isRequired(written)) faults.push(`the reader lacks the required field "${written.name}"`);
    const oneof = reader.oneofs.find(({ name }) => name === written.oneof?.name);
    if (oneof !== undefined && read?.oneof !== oneof) faults.push(`the reader's oneof "${oneof.name}" lacks the field "${written.name}"`);
  }
  for (const read of reader.fields)
    if (isRequired(read) && !isRequired(fieldOf(writer, read.number)))
      faults.push(`the reader requires "${read.name}", which the writer may omit`);
  for (const { name, fields } of reader.oneofs) {
    const origins = new Set(fields.flatMap(({ number }) => fieldOf(writer, number) ?? []).map((field) => field.oneof ?? field));
    if (origins.size > 1) faults.push(`the reader's oneof "${name}" joins fields that the writer can set together`);
  }
  return faults;
}
