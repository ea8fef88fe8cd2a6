import type { RowSink } from '../../journal/cursor/cursor-journal.js';
import type { Offset } from '../../journal/ports.js';

const ROW_PREFIX = 'a';
const BYTES_MAX = 4 * 2 ** 20;
/** The overhead in bytes that each note adds to the total. */
const ROW_BYTES = 64;

export function isNoteRow(key: string): boolean {
  return key.startsWith(ROW_PREFIX);
}

/** What consumers have left on the messages of one partition. A record cannot change, so each note is a row. */
export class Notes {
  readonly #sink: RowSink;
  readonly #notes = new Map<Offset, Uint8Array>();
  #bytes = 0;

  constructor(sink: RowSink, rows: ReadonlyMap<string, Uint8Array>) {
    this.#sink = sink;
    for (const [key, note] of rows) if (isNoteRow(key)) this.#keep(Number(key.slice(ROW_PREFIX.length)), note);
  }

  of(offset: Offset): Uint8Array | null {
    return this.#notes.get(offset) ?? null;
  }

  put(offset: Offset, note: Uint8Array): void {
    if (this.#bytes + note.length + ROW_BYTES > BYTES_MAX) return;
    this.delete(offset);
    this.#sink.put(`${ROW_PREFIX}${offset}`, this.#keep(offset, note));
  }

  delete(offset: Offset): void {
    const note = this.#notes.get(offset);
    if (note === undefined) return;
    this.#notes.delete(offset);
    this.#bytes -= note.length + ROW_BYTES;
    this.#sink.delete(`${ROW_PREFIX}${offset}`);
  }

  deleteBelow(floor: Offset): void {
    for (const offset of this.#notes.keys()) if (offset < floor) this.delete(offset);
  }

  #keep(offset: Offset, note: Uint8Array): Uint8Array {
    const copy = Uint8Array.from(note);
    this.#notes.set(offset, copy);
    this.#bytes += copy.length + ROW_BYTES;
    return copy;
  }
}
