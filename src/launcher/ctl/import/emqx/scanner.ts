import type { BrokerError } from '../../../../base/errors.js';
import { isReadable } from '../../../../base/file-text.js';
import { encodingError, inputError } from '../input-files.js';

/** Reads tokens from a text and counts its lines. All patterns must be sticky. */
export class Scanner {
  readonly #text: string;
  readonly #name: string;
  #position = 0;
  #line = 1;

  constructor(text: string, name: string) {
    this.#text = text;
    this.#name = name;
  }

  get where(): string {
    return `${this.#name}:${this.#line}`;
  }

  get isAtEnd(): boolean {
    return this.#position === this.#text.length;
  }

  /** Passes over blanks and comments, whose encoding does not matter. */
  skip(pattern: RegExp): void {
    let skipped = this.#match(pattern);
    while (skipped !== null) skipped = this.#match(pattern);
  }

  /** Returns null if the text does not continue with the pattern. */
  take(pattern: RegExp): string | null {
    const token = this.#match(pattern);
    if (token !== null && !isReadable(token)) throw encodingError(this.where);
    return token;
  }

  expected(what: string): BrokerError {
    const code = this.#text.codePointAt(this.#position) ?? 0;
    const found = this.isAtEnd
      ? ', but the file ends'
      : code > 127
        ? `, but found U+${code.toString(16).toUpperCase().padStart(4, '0')}`
        : '';
    return inputError(this.where, `expected ${what}${found}`);
  }

  #match(pattern: RegExp): string | null {
    pattern.lastIndex = this.#position;
    const token = pattern.exec(this.#text)?.[0] ?? null;
    if (token === null) return null;
    this.#position += token.length;
    this.#line += token.split('\n').length - 1;
    return token;
  }
}
