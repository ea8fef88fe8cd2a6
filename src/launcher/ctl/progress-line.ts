import type { Terminal } from './terminal.js';

/** Without a terminal each report is a line of its own, so there are fewer. */
const LINE_MS = 5000;

/** Shows the progress of a long command on standard error. */
export class ProgressLine {
  readonly #terminal: Pick<Terminal, 'hasProgress' | 'err'>;
  #shownAtMs = performance.now();

  constructor(terminal: Pick<Terminal, 'hasProgress' | 'err'>) {
    this.#terminal = terminal;
  }

  show(text: string): void {
    if (this.#terminal.hasProgress) this.#terminal.err(`\r\x1b[K${text}`);
    else if (performance.now() - this.#shownAtMs >= LINE_MS) {
      this.#shownAtMs = performance.now();
      this.#terminal.err(`${text}\n`);
    }
  }

  clear(): void {
    if (this.#terminal.hasProgress) this.#terminal.err('\r\x1b[K');
  }
}
