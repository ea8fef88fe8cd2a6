import { readFile, stat } from 'node:fs/promises';
import { textOf } from '../../base/file-text.js';
import type { Logger } from '../../base/logger.js';
import { passwordLines } from '../../base/password-lines.js';
import { parseStoredPassword, type StoredPassword, whyUnsupported } from '../../base/stored-password.js';
import type { ConnectFacts } from '../ports.js';
import type { Account, AccountStore } from './account-source.js';
import { SourceOutage } from './source.js';

const LOOK_MS = 1000;
const FILE_BYTES_MAX = 256 * 1024 * 1024;

/**
 * A file with a line `user:hash` for each user, as mosquitto_passwd and `htpasswd -B` write it; blank lines and those that begin with # say nothing, nor do
 * blanks around names and hashes. It is looked at once a second, and read again when it has changed and rested for a look: its writer may not be done. If it
 * cannot be read then, what it had stays. Its users are valid in the listener's tenant, or in the `tenants` of the source.
 */
export class PasswordFile implements AccountStore {
  readonly places: readonly [] = [];
  readonly tellsChanges = true;
  onChanged: (keys: readonly string[] | null) => void = () => {};
  readonly #path: string;
  readonly #log: Logger;
  readonly #timer: NodeJS.Timeout;
  #passwords: ReadonlyMap<string, StoredPassword | null> | null = null;
  /** Marks of the file that was read; `seen`: as it was at the last look. */
  #mark = '';
  #seen = '';
  #reading: Promise<void> | null = null;

  constructor(path: string, log: Logger) {
    this.#path = path;
    this.#log = log;
    this.#timer = setInterval(() => void this.look(), LOOK_MS);
  }

  async find({ userName }: ConnectFacts): Promise<Account | null> {
    if (this.#passwords === null) await this.look();
    if (this.#passwords === null) throw new SourceOutage(`${this.#path} cannot be read`);
    const password = this.#passwords.get(userName ?? '');
    return password === undefined ? null : { password, isSuperuser: false, rules: null };
  }

  /** Reads the file if it is another than the last time. */
  look(): Promise<void> {
    this.#reading ??= this.#look().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  close(): Promise<void> {
    clearInterval(this.#timer);
    return Promise.resolve();
  }

  async #look(): Promise<void> {
    try {
      const { mtimeMs, size, ino } = await stat(this.#path);
      const mark = `${mtimeMs} ${size} ${ino}`;
      const hasRested = mark === this.#seen || this.#passwords === null;
      this.#seen = mark;
      if (mark === this.#mark || !hasRested) return;
      if (size > FILE_BYTES_MAX) throw new SourceOutage(`the file has ${size} bytes; the limit is ${FILE_BYTES_MAX}`);
      this.#take(textOf(await readFile(this.#path)));
      this.#mark = mark;
    } catch (error) {
      if (this.#mark === 'failed') return; // Said already.
      this.#mark = 'failed';
      this.#log.error('auth.file', 'a password file cannot be read; the previously loaded users stay valid', { path: this.#path, error });
    }
  }

  #take(text: string): void {
    const passwords = new Map<string, StoredPassword | null>();
    let unreadable = 0;
    for (const { line, name, hash, fault } of passwordLines(text)) {
      const password = fault === null ? parseStoredPassword(hash) : null;
      if (password === null && unreadable++ === 0) {
        const cause = fault ?? whyUnsupported(hash);
        this.#log.warn('auth.file-line', `a line of a password file is invalid and is ignored: ${cause}`, { path: this.#path, line });
      }
      if (name !== '') passwords.set(name, password);
    }
    if (passwords.size === 0) this.#log.warn('auth.file-empty', 'a password file has no valid users', { path: this.#path });
    const isFirst = this.#passwords === null;
    this.#passwords = passwords;
    this.#log.info('auth.file-read', 'a password file was read', { path: this.#path, users: passwords.size, unreadable });
    if (!isFirst) this.onChanged(null);
  }
}
