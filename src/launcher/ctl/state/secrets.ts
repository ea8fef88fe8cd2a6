import { dirname, resolve } from 'node:path';
import { SINKS, SOURCES } from '../../../admin/questions/connectors.js';
import { PAGE_MAX } from '../../../admin/questions/question.js';
import { SECRETS_PER_REQUEST_MAX, STATE_COMPARE_SECRETS } from '../../../admin/questions/state.js';
import type { SecretReference, StateEntry } from '../../../admin/questions/state-forms.js';
import { formatConnectorUrl, parseConnectorUrl } from '../../../base/connector-url.js';
import { isReadable, textOf } from '../../../base/file-text.js';
import { isSecretOption } from '../../../base/secret-options.js';
import { secretVariable } from '../../../settings/parse.js';
import type { RunCall } from '../verb.js';
import { areEqual, keyOf } from './entries.js';
import { batchFrom, stopIfInterrupted } from './requests.js';
import { readLimited } from './source-file.js';
import type { StateFile } from './state-file.js';

const SECRET_LENGTH_MAX = 65_536;

/** The secrets of one entry by their keys: `password` for a user, `value` for a named secret, and those of a connector. */
export interface EntrySecrets {
  readonly references: Map<string, SecretReference>;
  /** It lacks the broker's own secrets, and the secrets that are kept because their exported variable is not set. */
  readonly values: Map<string, string>;
  /** The keys of the secrets that are added, replaced or removed. */
  readonly changed: Set<string>;
}

export function referencesOf(entry: StateEntry | undefined): Map<string, SecretReference> {
  if (entry?.kind === 'users' && entry.value.password !== undefined) return new Map([['password', entry.value.password]]);
  if (entry?.kind === 'secrets') return new Map([['value', entry.value.value]]);
  return new Map(entry?.kind === 'sinks' || entry?.kind === 'sources' ? Object.entries(entry.value.secrets) : []);
}

export function pathOfSecret({ kind }: StateEntry, key: string): string[] {
  return kind === 'sinks' || kind === 'sources' ? ['secrets', key] : [key];
}

/** Reads the secrets that the file refers to, and has the broker compare them with its own. @returns them by the keys of the entries. */
export async function resolveSecrets(
  call: RunCall,
  file: StateFile,
  current: ReadonlyMap<string, StateEntry>,
): Promise<Map<string, EntrySecrets>> {
  const all = new Map<string, EntrySecrets>();
  const comparisons = [];
  for (const entry of file.entries) {
    const { kind, tenant, name } = entry;
    const stored = referencesOf(current.get(keyOf(entry)));
    const secrets = await readSecrets(file, entry, stored);
    const { references, values, changed } = secrets;
    all.set(keyOf(entry), secrets);
    for (const key of new Set([...references.keys(), ...stored.keys()])) {
      const value = values.get(key);
      if (value !== undefined && 'env' in (stored.get(key) ?? {}))
        comparisons.push({ fields: { kind, tenant, name, key, value }, changed });
      else if (!areEqual(references.get(key), stored.get(key))) changed.add(key);
    }
  }
  await checkSecretOptions(call, file, all);
  file.source.stopIfInvalid();
  for (let at = 0; at < comparisons.length;) {
    stopIfInterrupted(call);
    const batch = batchFrom(comparisons, at, SECRETS_PER_REQUEST_MAX);
    const answer = await call.node.put(STATE_COMPARE_SECRETS, { secrets: batch.map(({ fields }) => fields) });
    for (const [index, { fields, changed }] of batch.entries()) if (!answer.areEqual[index]) changed.add(fields.key);
    at += batch.length;
  }
  return all;
}

async function readSecrets(file: StateFile, entry: StateEntry, stored: ReadonlyMap<string, SecretReference>): Promise<EntrySecrets> {
  const secrets: EntrySecrets = { references: referencesOf(entry), values: new Map(), changed: new Set() };
  for (const [key, reference] of secrets.references) {
    if ('secret' in reference) continue;
    const report = (text: string): void => file.report(entry, pathOfSecret(entry, key), text);
    const place = 'env' in reference ? `the environment variable ${reference.env}` : `the file ${reference.file}`;
    const value = 'env' in reference ? secretVariable(reference.env) : await readSecretFile(file, reference.file, report);
    if (value === undefined) {
      // Only the name that export writes may be unset, so that a misspelt name cannot skip a change of password.
      if ('env' in reference && !areEqual(reference, stored.get(key))) report(`${place} is not set`);
    } else if (value === '') report(`${place} is empty`);
    else if (value.length > SECRET_LENGTH_MAX) report(`${place} has more than ${SECRET_LENGTH_MAX} characters`);
    else if (!isReadable(value)) report(`${place} is not UTF-8`);
    else if (entry.kind === 'users' && /[\r\n]/.test(value)) report(`${place} contains a line end, but a password has only one line`);
    else secrets.values.set(key, value);
  }
  const fault = splitUrl(secrets);
  if (fault !== null) file.report(entry, ['secrets', 'url'], fault);
  return secrets;
}

async function readSecretFile(file: StateFile, path: string, report: (text: string) => void): Promise<string | undefined> {
  const bytes = await readLimited(resolve(dirname(file.source.path), path), 4 * SECRET_LENGTH_MAX);
  if (typeof bytes !== 'string') return textOf(bytes).replace(/\r\n?/g, '\n').replace(/\n+$/, '');
  report(bytes);
  return undefined;
}

/** The broker stores the password of a secret URL as a secret of its own. @returns a fault, or null. */
function splitUrl({ references, values }: EntrySecrets): string | null {
  const reference = references.get('url');
  const url = parseConnectorUrl(values.get('url')?.trim() ?? '');
  if (reference === undefined || url === null) return null;
  if (url.password !== '') {
    if (values.has('password')) return 'the password is given twice: in the URL and in secrets.password';
    try {
      values.set('password', decodeURIComponent(url.password));
    } catch {
      return 'the password in the URL has a % that is not percent-encoding; write it as %25';
    }
    references.set('password', reference);
    url.password = '';
  }
  values.set('url', formatConnectorUrl(url));
  return null;
}

/** A secret must not stand in the file, and the value of a reference must not become an option that every viewer can read. */
async function checkSecretOptions({ node }: RunCall, file: StateFile, all: ReadonlyMap<string, EntrySecrets>): Promise<void> {
  const connectors = file.entries.filter((entry) => entry.kind === 'sinks' || entry.kind === 'sources');
  if (connectors.length === 0) return;
  const page = { after: '', limit: PAGE_MAX };
  const types = { sinks: (await node.put(SINKS.types, page)).items, sources: (await node.put(SOURCES.types, page)).items };
  for (const entry of connectors) {
    const [scheme] = (all.get(keyOf(entry))?.values.get('url') ?? entry.value.url).split(':');
    // The type is unknown here if only the broker has the URL.
    const candidates = types[entry.kind].filter(({ schemes }) => scheme === '' || schemes.includes(scheme));
    if (candidates.length === 0) continue;
    const isSecret = (key: string): boolean => key === 'url' || candidates.some((type) => isSecretOption(type, key));
    for (const key of Object.keys(entry.value.options))
      if (isSecret(key)) file.report(entry, ['options', key], `${key} is a secret; put a reference in secrets.${key} instead`);
    for (const key of Object.keys(entry.value.secrets))
      if (!isSecret(key)) file.report(entry, ['secrets', key], `${key} is not a secret of this type of connector`);
  }
}
