import { CsvError, parse } from 'csv-parse/sync';
import { isReadable } from '../../../base/file-text.js';
import { passwordLines } from '../../../base/password-lines.js';

/* Reads the users of a password file or a CSV file. No fault repeats a password or a hash. */

export const DIGESTS = ['md5', 'sha1', 'sha256', 'sha512'] as const;
export const SALT_POSITIONS = ['prefix', 'suffix'] as const;

/** A CSV file does not say how its hexadecimal hashes were made. */
export interface DigestFlags {
  readonly hash?: (typeof DIGESTS)[number];
  readonly saltPosition?: (typeof SALT_POSITIONS)[number];
}

interface Account {
  readonly password?: string;
  readonly passwordHash?: string;
  readonly isSuperuser?: boolean;
}

export interface UserLine {
  /** Counted from 1. */
  readonly line: number;
  readonly name: string;
  readonly account: Account;
  readonly fault: string | null;
}

const NAME_COLUMNS = ['user_id', 'username', 'user', 'name'];
const ACCOUNT_COLUMNS = ['password', 'password_hash', 'salt', 'is_superuser'];
const HEADER_FAULT = 'a CSV file needs a header with user_id, either password or password_hash, and optionally salt and is_superuser';
const JSON_FAULT = 'the file is JSON; convert it to CSV, or take the users of EMQX from its export with `robust-ctl import emqx`';

export function usersIn(text: string, flags: DigestFlags): UserLine[] {
  const lines = text.split(/\r\n|\r|\n/);
  const isContent = (line: string): boolean => !/^\s*(?:#|$)/.test(line);
  const first = lines.findIndex(isContent);
  if (first < 0) return [faulty(1, '', 'the file has no users')];
  if (/^\s*(?:\[\s*)?\{\s*"/.test(text)) return [faulty(first + 1, '', JSON_FAULT)];
  // Excel names the separator in a line of its own.
  const named = /^"?sep=(.)"?\s*$/i.exec(lines[first])?.[1];
  const start = named === undefined ? first : lines.findIndex((line, index) => index > first && isContent(line));
  const separator = named ?? (lines[start].includes(':') ? undefined : /[,;\t]/.exec(lines[start])?.[0]);
  const asPasswordFile = (): UserLine[] =>
    [...passwordLines(text)].map(({ line, name, hash, fault }) => ({ line, name, account: { passwordHash: hash }, fault }));
  if (separator === undefined) return asPasswordFile();
  const columns = (cellsOf(lines[start] ?? '', separator) ?? []).map((cell) => cell.trim().toLowerCase());
  const fault = faultOfHeader(columns);
  if (fault !== null) return /:\$/.test(text) ? asPasswordFile() : [faulty(Math.max(first, start) + 1, '', fault)];
  const fields = columns.map(fieldOf);
  const users = lines.flatMap((written, index) => {
    const line = index + 1;
    if (index <= start || /^[\s,;]*$|^#/.test(written)) return [];
    if (!isReadable(written)) return faulty(line, '', 'the line is not UTF-8');
    const cells = cellsOf(written, separator);
    if (cells?.length !== fields.length) return faulty(line, '', `expected ${fields.length} CSV fields, with all quotes closed`);
    if (cells.some((cell, at) => cell !== '' && fields[at] === '')) return faulty(line, '', 'a column without a name has a value');
    return userOf(line, Object.fromEntries(fields.map((field, at) => [field, cells[at]])), flags);
  });
  return users.length > 0 ? users : [faulty(start + 1, '', 'the file has a header, but no users')];
}

function fieldOf(column: string): string {
  return NAME_COLUMNS.includes(column) ? 'name' : column;
}

/** An unknown column is not skipped, because it may say that an account is disabled. Columns without a name are. */
function faultOfHeader(columns: readonly string[]): string | null {
  const fields = columns.filter((column) => column !== '').map(fieldOf);
  // Otherwise this may be the first user's line, and its cells must not be repeated.
  if (!fields.includes('name') || !fields.some((field) => field === 'password' || field === 'password_hash')) return HEADER_FAULT;
  const unknown = fields.filter((field) => field !== 'name' && !ACCOUNT_COLUMNS.includes(field));
  if (unknown.length > 0) return `the header has unknown columns: ${unknown.map((name) => JSON.stringify(name)).join(', ')}; remove them`;
  const repeated = fields.find((field, at) => fields.indexOf(field) < at);
  if (repeated !== undefined) return `the header has more than one column for the ${repeated}`;
  return fields.includes('password') && fields.includes('password_hash')
    ? 'the header has both password and password_hash; keep one'
    : null;
}

/** Each line is parsed alone, so that an open quote spoils only its own. The error is dropped: it may have a password. */
function cellsOf(line: string, delimiter: string): string[] | null {
  try {
    return parse(line, { delimiter, trim: true, relax_quotes: true })[0] ?? null;
  } catch (error) {
    if (error instanceof CsvError) return null;
    throw error;
  }
}

function userOf(line: number, cells: Readonly<Record<string, string | undefined>>, { hash, saltPosition }: DigestFlags): UserLine {
  const { name = '', password = '', password_hash: stored = '', salt = '', is_superuser: superuser = '' } = cells;
  if (name === '' || password + stored === '') return faulty(line, name, 'the name or the password is empty');
  if (!/^(?:true|false|1|0|)$/i.test(superuser)) return faulty(line, name, 'is_superuser must be true or false');
  const rights = superuser === '' ? {} : { isSuperuser: /true|1/i.test(superuser) };
  const valid = (account: Account): UserLine => ({ line, name, account: { ...account, ...rights }, fault: null });
  if (password !== '') {
    const isHash = salt !== '' || hash !== undefined || /^\$(?:2[aby]|[67]|argon2\w+|pbkdf2[\w-]*)\$.{40}/.test(password);
    return isHash ? faulty(line, name, 'a column of hashes must be named password_hash') : valid({ password });
  }
  if (!/^(?:[\da-f]{2})+$/i.test(stored)) return valid({ passwordHash: stored });
  if (hash === undefined || (salt !== '' && saltPosition === undefined))
    return faulty(line, name, 'a hexadecimal hash needs --hash, and a salt needs --salt-position');
  const salts = SALT_POSITIONS.map((position) => (position === saltPosition ? Buffer.from(salt).toString('base64') : ''));
  return valid({ passwordHash: [`$salted-${hash}`, ...salts, Buffer.from(stored, 'hex').toString('base64')].join('$') });
}

function faulty(line: number, name: string, fault: string): UserLine {
  return { line, name, account: {}, fault };
}
