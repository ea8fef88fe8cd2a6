/* Fields of audit entries come from requests. They are shortened, so that a few long requests cannot push older entries out of the log. */

/** The approximate size of one field in the log. A refused request has changed nothing, and gets less. */
const FIELD_BYTES = 32 * 1024;
const REFUSED_FIELD_BYTES = 2048;
/** One text takes at most this share of its field, so that it does not hide the values after it. */
const TEXT_SHARE = 1 / 4;
/** The cost of a value apart from its text. */
const VALUE_BYTES = 8;
const DEPTH_MAX = 16;

/** Each field has its own budget, so the author and the outcome are always there. The result says what is left out. */
export function boundedEntry(event: string, fields: object): object {
  const bytes = /\.(?:failed|refused)$/.test(event) ? REFUSED_FIELD_BYTES : FIELD_BYTES;
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, new FieldBudget(bytes).copy(value, 0)]));
}

class FieldBudget {
  readonly #textLengthMax: number;
  #bytesLeft: number;

  constructor(bytes: number) {
    this.#textLengthMax = bytes * TEXT_SHARE;
    this.#bytesLeft = bytes;
  }

  copy(value: unknown, depth: number): unknown {
    this.#bytesLeft -= VALUE_BYTES;
    if (typeof value === 'string') return this.#copyText(value);
    if (typeof value !== 'object' || value === null) return value;
    if (ArrayBuffer.isView(value)) return this.#copyText(`(${value.byteLength} bytes)`);
    if (depth === DEPTH_MAX) return this.#copyText('(nested too deeply)');
    if (Array.isArray(value)) {
      const items = this.#copyWhileRoom(value, (item) => this.copy(item, depth + 1));
      return items.length === value.length ? items : [...items, `(${value.length - items.length} more)`];
    }
    const names = Object.keys(value);
    const members = this.#copyWhileRoom(names, (name) => [this.#copyText(name), this.copy(Reflect.get(value, name), depth + 1)]);
    if (members.length < names.length) members.push(['...', `(${names.length - members.length} more)`]);
    return Object.fromEntries(members);
  }

  #copyWhileRoom<Item, Copy>(items: readonly Item[], copy: (item: Item) => Copy): Copy[] {
    const copies: Copy[] = [];
    while (copies.length < items.length && this.#bytesLeft > 0) copies.push(copy(items[copies.length]));
    return copies;
  }

  #copyText(text: string): string {
    const lengthMax = this.#textLengthMax;
    // The way through a buffer makes a new string. A slice would keep the whole text in memory.
    const shown = text.length <= lengthMax ? text : `${Buffer.from(text.slice(0, lengthMax))}... (${text.length} characters)`;
    this.#bytesLeft -= Buffer.byteLength(JSON.stringify(shown));
    return shown;
  }
}
