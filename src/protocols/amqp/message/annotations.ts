import type { FieldTable } from '../wire/fields.js';
import { decodeProperties, encodeProperties } from '../wire/properties.js';
import { decodeTable, encodeTable } from '../wire/tables.js';
import type { Message } from './ports.js';

/* A consumer of AMQP 1.0 can annotate a message that it gives back. The queue keeps the annotations as a note, which is a field table. */

const NOTE_BYTES_MAX = 4096;

/** Returns undefined if the note would be too long. The message then keeps its earlier one. */
export function noteWith(earlier: Uint8Array | null, headers: FieldTable): Uint8Array | undefined {
  if (encodeTable(headers).length > NOTE_BYTES_MAX) return undefined;
  const note = encodeTable(merged(earlier === null ? [] : decodeTable(earlier), headers));
  return note.length > NOTE_BYTES_MAX ? undefined : note;
}

export function annotated(message: Message, note: Uint8Array | null): Message {
  if (note === null) return message;
  const properties = decodeProperties(message.properties);
  const headers = merged(properties.headers ?? [], decodeTable(note));
  return { ...message, properties: encodeProperties({ ...properties, headers }), isAnnotated: true };
}

function merged(table: FieldTable, changes: FieldTable): FieldTable {
  const names = new Set(changes.map(([name]) => name));
  return [...table.filter(([name]) => !names.has(name)), ...changes];
}
