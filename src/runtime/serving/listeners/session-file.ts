import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Session } from '../../../admin/http/session-record.js';
import type { SessionStore } from '../../../admin/http/sessions.js';
import { makeDurableDirectory, renameDurably } from '../../../base/durable-file.js';
import type { Logger } from '../../../base/logger.js';

/** Keeps who is signed in to the dashboard over a restart. Without the file people sign in again: it is no reason to fail. */
export class SessionFile implements SessionStore {
  readonly #path: string;
  readonly #log: Logger;
  #next: readonly Session[] | null = null;
  #isWriting = false;

  constructor(dataPath: string, log: Logger) {
    this.#path = join(dataPath, 'secrets', 'dashboard-sessions.json');
    this.#log = log;
  }

  read(): unknown {
    try {
      return JSON.parse(readFileSync(this.#path, 'utf8'));
    } catch {
      return null; // There is none, or it is not whole.
    }
  }

  write(sessions: readonly Session[]): void {
    this.#next = sessions;
    if (!this.#isWriting) void this.#writeAll();
  }

  /** One write after the other, and of those that wait the last. */
  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    const temporary = `${this.#path}.new`;
    while (this.#next !== null) {
      const text = JSON.stringify(this.#next);
      this.#next = null;
      try {
        makeDurableDirectory(dirname(this.#path), 0o700);
        await writeFile(temporary, text, { mode: 0o600, flush: true });
        renameDurably(temporary, this.#path); // A power cut must not bring back a session that was signed out.
      } catch (error) {
        this.#log.warn(
          'http.sessions-lost',
          'dashboard sessions cannot be saved or restored; operators must sign in again after a restart',
          { error },
        );
      }
    }
    this.#isWriting = false;
  }
}
