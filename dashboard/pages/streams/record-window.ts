import type { RecordPage, RecordRow } from '../../../src/admin/questions/stream-records.js';

export type Direction = 'older' | 'newer';

type Part = Pick<RecordPage, 'items' | 'previous' | 'next' | 'position'>;

/** More would slow the page. */
const ROWS_MAX = 500;

/** Records that follow each other, and where those before and behind them are. When they are too many whole answers go, at the other end. */
export class RecordWindow {
  /** The oldest first. */
  readonly #parts: Part[] = [];

  get rows(): readonly RecordRow[] {
    return this.#parts.flatMap(({ items }) => items);
  }

  /** Null: there are none before. */
  get previous(): string | null {
    return this.#parts.at(0)?.previous ?? null;
  }

  /** Empty: not known yet. */
  get next(): string {
    return this.#parts.at(-1)?.next ?? '';
  }

  /** The sum of the offsets at `next`. */
  get position(): number {
    return this.#parts.at(-1)?.position ?? 0;
  }

  clear(): void {
    this.#parts.length = 0;
  }

  add(part: Part, towards: Direction): void {
    const parts = this.#parts;
    const isOlder = towards === 'older';
    const end = isOlder ? 0 : parts.length - 1;
    if (part.items.length === 0 && parts.length > 0)
      parts[end] = isOlder ? { ...parts[end], previous: part.previous } : { ...parts[end], next: part.next, position: part.position };
    else if (isOlder) parts.unshift(part);
    else parts.push(part);
    while (this.rows.length > ROWS_MAX) parts.splice(isOlder ? -1 : 0, 1);
  }
}
