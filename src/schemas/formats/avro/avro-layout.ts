import { listOf } from '../plain-json.js';
import type { AvroNode } from './avro-schema.js';
import { scaleOf } from './logical-types.js';

const SAME_ENCODING: Readonly<Record<string, string>> = { int: 'long', string: 'bytes', bytes: 'string' };

/**
 * What becomes of the writer's data when they are decoded by the reader's schema alone. Avro data have only positions.
 *
 *   same        they keep their meaning
 *   other-end   fields were added or removed at the end, so the data are too short or too long, which the decoder notices
 *   other       they may be decoded without an error, and mean something else
 */
export type LayoutChange = 'same' | 'other-end' | 'other';

export function compareLayouts(readerRoot: AvroNode, writerRoot: AvroNode): LayoutChange {
  const compared = new Map<AvroNode, Set<AvroNode>>();

  function isSame(reader: AvroNode | undefined, writer: AvroNode): boolean {
    if (reader === undefined || (reader.kind !== writer.kind && reader.kind !== SAME_ENCODING[writer.kind])) return false;
    const writers = compared.get(reader) ?? new Set();
    if (writers.has(writer)) return true;
    compared.set(reader, writers.add(writer));
    const { logicalType, size, symbols } = writer.attributes;
    if (logicalType !== undefined && (logicalType !== reader.attributes.logicalType || scaleOf(reader) !== scaleOf(writer))) return false;
    if (writer.kind === 'fixed') return size === reader.attributes.size;
    if (writer.kind === 'enum') return listOf(symbols).every((symbol, at) => symbol === listOf(reader.attributes.symbols)[at]);
    if (writer.kind !== 'record') return writer.inner.every((inner, at) => isSame(reader.inner[at], inner));
    return reader.fields.length === writer.fields.length && beginsAlike(reader, writer);
  }

  function beginsAlike(reader: AvroNode, writer: AvroNode): boolean {
    return reader.fields.slice(0, writer.fields.length).every(({ name, aliases, type }, at) => {
      const written = writer.fields[at];
      return (name === written.name || aliases.includes(written.name)) && isSame(type, written.type);
    });
  }

  if (isSame(readerRoot, writerRoot)) return 'same';
  compared.clear();
  return readerRoot.kind === 'record' && writerRoot.kind === 'record' && beginsAlike(readerRoot, writerRoot) ? 'other-end' : 'other';
}
