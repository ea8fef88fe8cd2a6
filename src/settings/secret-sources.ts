import { readFileSync, statSync } from 'node:fs';
import { isOwnUrl } from '../base/connector-url.js';
import { systemCodeOf } from '../base/errors.js';
import { isReadable, textOf } from '../base/file-text.js';
import { formFor, nodeOf, type Remark, type SchemaNode } from './as-meant.js';
import { type Layer, type LayerEntry, LEAF_NODES } from './layers.js';

/*
  Fills in secrets that are kept outside the settings. A setting is a secret if its table has a `secretFile` (forms.ts) for it:

    password = "${DB_PASSWORD}"              the value of an environment variable
    password_file = "/run/secrets/db"        the one line of a file

  What comes from a variable or a file is taken literally. No message contains a secret.
*/

export type Environment = Readonly<Record<string, string | undefined>>;

interface Reading {
  readonly environment: Environment;
  readonly remarks: Remark[];
}

const FILE_SUFFIX = '_file';
const FILE_BYTES_MAX = 64 * 1024;
const VARIABLES = /\$\{([A-Za-z_]\w*)\}/g;

/**
 * @param layers in their order. @param winners the entry in force for each path; secrets are filled in here.
 * @returns remarks about the secrets. One that is a fault leaves its setting without a usable value.
 */
export function fillSecrets(layers: readonly Layer[], winners: Map<string, LayerEntry>, environment: Environment): Remark[] {
  const reading: Reading = { environment, remarks: [] };
  const rankOf = (entry: LayerEntry | undefined): number => layers.findIndex(({ entries }) => entries.some((one) => one === entry));
  for (const [path, node] of LEAF_NODES) {
    const entry = winners.get(path);
    if (node.isSecretFile !== true) {
      if (Array.isArray(entry?.value)) winners.set(path, { ...entry, value: fillTables(node, entry.value, path, reading) });
      continue;
    }
    // A secret and its file are two spellings of one setting, so the later layer wins.
    const secretPath = path.slice(0, -FILE_SUFFIX.length);
    const written = winners.get(secretPath);
    const order = isGiven(entry?.value) ? rankOf(entry) - rankOf(written) : -1;
    const origin = order < 0 ? written : entry;
    if (origin === undefined) continue;
    if (order < 0) winners.delete(path);
    const value = secretOf(order > 0 ? undefined : written?.value, order < 0 ? undefined : entry?.value, secretPath, false, reading);
    winners.set(secretPath, { path: secretPath, value, source: origin.source });
  }
  return reading.remarks;
}

function fillTables(node: SchemaNode, value: unknown, at: string, reading: Reading): unknown {
  if (Array.isArray(value))
    return value.map((item: unknown, index) => fillTables(nodeOf(node.items) ?? {}, item, `${at}.${index}`, reading));
  if (!isTable(value)) return value;
  const filled = { ...value };
  for (const [key, property] of Object.entries(formFor(node, value).properties ?? {})) {
    const child = nodeOf(property) ?? {};
    if (child.isSecretFile !== true) {
      if (Object.hasOwn(value, key)) filled[key] = fillTables(child, filled[key], `${at}.${key}`, reading);
      continue;
    }
    const secretKey = key.slice(0, -FILE_SUFFIX.length);
    const read = child.type === 'object' ? secretsOf : secretOf;
    const secret = read(value[secretKey], value[key], `${at}.${secretKey}`, secretKey === 'url', reading);
    if (secret !== undefined) filled[secretKey] = secret;
  }
  return filled;
}

/** A table of secrets, such as HTTP headers, and a table of files with the same keys. */
function secretsOf(written: unknown, files: unknown, at: string, _isUrl: boolean, reading: Reading): unknown {
  if (written !== undefined && !isTable(written)) return written;
  const paths = isTable(files) ? files : {};
  const names = new Set([...Object.keys(written ?? {}), ...Object.keys(paths)]);
  const secrets = [...names].map((name) => {
    const text = written?.[name];
    if (isGiven(text) && isGiven(paths[name])) return [name, refuse(at, `and its file are both set for ${name}: remove one`, reading)];
    if (isGiven(paths[name])) return [name, secretInFile(paths[name], `${at}${FILE_SUFFIX}.${name}`, reading)];
    return [name, isGiven(text) ? withVariables(text, `${at}.${name}`, String, reading) : text];
  });
  return Object.fromEntries(secrets);
}

/** A URL has its password inside, so variables are replaced anywhere in it. The name of a variable would be a secret that anyone can guess. */
function secretOf(written: unknown, file: unknown, at: string, isUrl: boolean, reading: Reading): unknown {
  if (isGiven(written) && isGiven(file)) return refuse(at, `and ${at}${FILE_SUFFIX} are both set: remove one`, reading);
  if (isGiven(file)) return secretInFile(file, at + FILE_SUFFIX, reading);
  if (!isGiven(written)) return written;
  const text = written.trim();
  if (isUrl && isOwnUrl(text)) return written; // The placeholders of a topic template are fields, not variables.
  if (/^\$\{[A-Za-z_]\w*\}$/.test(text)) return withVariables(text, at, String, reading);
  if (/^\$\{[^}]*\}$|^\{\{.*\}\}$/.test(text))
    return refuse(at, `is a placeholder that is not supported: write "\${NAME}" for an environment variable, or set ${at}_file`, reading);
  if (isUrl) return withVariables(written, at, encodeURIComponent, reading);
  if (/^\$[A-Z_][A-Z0-9_]*$|\$\{\w+\}/.test(text))
    return refuse(
      at,
      `looks like a variable, but only a whole "\${NAME}" is read from the environment: write that, or put the secret in a file`,
      reading,
    );
  return written;
}

function withVariables(text: string, at: string, encode: (value: string) => string, reading: Reading): string {
  return text.replace(VARIABLES, (_, name: string) => {
    const value = Object.hasOwn(reading.environment, name) ? reading.environment[name] : undefined;
    return isGiven(value) ? encode(value) : refuse(at, `needs the environment variable ${name}, which is not set or empty`, reading);
  });
}

function secretInFile(path: string, at: string, reading: Reading): string {
  const refused = (why: string): string => refuse(at, `= "${path}": ${why}`, reading);
  let text: string;
  try {
    const stats = statSync(path);
    if (!stats.isFile()) return refused('it is not a regular file');
    if (stats.size > FILE_BYTES_MAX) return refused('the file is too large for a secret');
    text = textOf(readFileSync(path));
  } catch (error) {
    const code = systemCodeOf(error);
    return refused(code === 'ENOENT' ? 'there is no such file' : code === 'EACCES' ? 'permission denied' : code);
  }
  if (!isReadable(text)) return refused('the file is not UTF-8 text: save it as UTF-8');
  const lines = text.split(/\r\n|\r|\n/).filter((line) => line.trim() !== '');
  if (lines.length === 0) return refused('the file is empty');
  if (at.startsWith('connectors.secrets.') && lines[0].startsWith('-----BEGIN ')) return lines.join('\n');
  if (lines.length > 1) return refused(`the file has ${lines.length} lines; it must contain only the secret`);
  const [secret] = lines;
  if (secret !== secret.trim()) warn(at, `= "${path}": the secret begins or ends with a space, which is kept`, reading);
  return secret;
}

/** @returns an empty secret, which is never used because the settings are refused. */
function refuse(at: string, what: string, { remarks }: Reading): string {
  remarks.push({ at, isFault: true, what: `${at} ${what}` });
  return '';
}

function warn(at: string, what: string, { remarks }: Reading): void {
  remarks.push({ at, isFault: false, what: `${at} ${what}` });
}

function isGiven(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);
}
