import { statSync } from 'node:fs';

/** Files that belong together, and change one by one: taken over as a whole, or not at all. Marks tell by size, time and inode that a file is another one. */
export class WatchedFiles {
  readonly #paths: readonly string[];
  readonly #load: () => void;
  /** Marks of the files that were read last, good or not. */
  #loaded = '';
  /** At the last look. */
  #seen = '';
  /** Marks of the files that are in force. */
  #good = '';

  /** @param load reads them all and puts them in force. */
  constructor(paths: readonly string[], load: () => void) {
    this.#paths = paths.filter((path) => path !== '');
    this.#load = load;
  }

  /** @throws whatever `load` does; what was in force stays. */
  load(): void {
    this.#loaded = this.#mark();
    this.#seen = this.#loaded;
    this.#load();
    this.#good = this.#loaded;
  }

  /** Others are there than those in force. */
  get haveChanged(): boolean {
    return this.#mark() !== this.#good;
  }

  /** Called every few seconds. Whether others are there than were read last, and have been since the last look: their writer has finished. */
  look(): boolean {
    const now = this.#mark();
    const isDue = now === this.#seen && now !== this.#loaded;
    this.#seen = now;
    return isDue;
  }

  #mark(): string {
    return this.#paths
      .map((path) => {
        try {
          const { mtimeMs, size, ino } = statSync(path);
          return `${mtimeMs}:${size}:${ino}`;
        } catch {
          return '-'; // The file is missing or out of reach, which `load` will report.
        }
      })
      .join(' ');
  }
}
