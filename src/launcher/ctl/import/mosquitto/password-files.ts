import { createHash, pbkdf2Sync } from 'node:crypto';
import { isReadable } from '../../../../base/file-text.js';
import { passwordLines } from '../../../../base/password-lines.js';
import { parseStoredPassword, type StoredPassword, whyUnsupported } from '../../../../base/stored-password.js';
import { encodingError, readText } from '../input-files.js';
import type { ImportPlan, Table } from '../plan.js';
import type { ConfigFiles } from './config-files.js';

/** Mosquitto drops users with any other hash, such as bcrypt. Argon2 is new in Mosquitto 2.1. */
const MOSQUITTO_HASH = /^\$(?:6|7|argon2id)\$/;

/** Built-in users are valid on several listeners, so only the first password file is imported. Each other file becomes a source. */
export class PasswordFiles {
  readonly sources: Table[] = [];
  /** The users of all files. */
  readonly userNames: string[] = [];
  readonly #sourceNames = new Map<string, string>();
  readonly #plan: ImportPlan;
  readonly #files: ConfigFiles;

  constructor(plan: ImportPlan, files: ConfigFiles) {
    this.#plan = plan;
    this.#files = files;
  }

  /** Returns the name of the authentication source that has the users of this file. */
  sourceOf(path: string): string {
    const known = this.#sourceNames.get(path);
    if (known !== undefined) return known;
    const isFirst = this.#sourceNames.size === 0;
    const source = isFirst ? 'users' : `passwords-${this.#sourceNames.size + 1}`;
    this.#sourceNames.set(path, source);
    for (const [name, { where, hash }] of this.#read(path, isFirst)) {
      this.userNames.push(name);
      if (isFirst) this.#plan.addUser(where, { name, passwordHash: hash, password: null, isSuperuser: false });
    }
    if (!isFirst) {
      this.sources.push({ name: source, type: 'password-file', path });
      this.#plan.note('differs', this.#files.shown(path), `keep this file: its listeners read it as the authentication source "${source}"`);
    }
    return source;
  }

  #read(path: string, isImported: boolean): Map<string, { where: string; hash: string }> {
    const plan = this.#plan;
    const shown = this.#files.shown(path);
    const users = new Map<string, { where: string; hash: string }>();
    for (const { line, name, hash: fields, fault } of passwordLines(readText(path))) {
      const where = `${shown}:${line}`;
      const hash = isImported ? fields.split(':')[0].trimEnd() : fields;
      if (!isReadable(name + hash)) throw encodingError(where);
      const stored = parseStoredPassword(hash);
      if (name === '') plan.note('lost', where, `the line is ignored: ${fault}`);
      else if (stored === null) plan.note('lost', where, `user "${name}": ${whyUnsupported(hash)}`);
      else if (!MOSQUITTO_HASH.test(hash))
        plan.note(isImported ? 'lost' : 'wider', where, `user "${name}" has a kind of hash with which Mosquitto allows no login`);
      else if (isEmptyPassword(stored)) {
        plan.note(isImported ? 'lost' : 'wider', where, `user "${name}" has an empty password, with which Mosquitto allows no login`);
        users.delete(name);
      } else {
        if (users.has(name)) plan.note('differs', where, `user "${name}" is listed more than once; the last line counts`);
        users.set(name, { where, hash });
      }
    }
    if ([...users.values()].some(({ hash }) => hash.startsWith('$argon2')))
      plan.note('differs', shown, 'Argon2 hashes are not checked for empty passwords, which are accepted here');
    return users;
  }
}

function isEmptyPassword(stored: StoredPassword): boolean {
  if (stored.kind === 'salted') return createHash(stored.digest).update(stored.suffix).digest().equals(stored.hash);
  return stored.kind === 'pbkdf2' && pbkdf2Sync('', stored.salt, stored.iterations, stored.hash.length, stored.digest).equals(stored.hash);
}
