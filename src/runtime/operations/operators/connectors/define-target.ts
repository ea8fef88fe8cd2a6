import { randomBytes } from 'node:crypto';
import type { ConnectorAsk } from '../../../../admin/questions/connectors.js';
import { isOwnUrl, serverOf } from '../../../../base/connector-url.js';
import { faultOfDecryption } from '../../../../base/encrypted-text.js';
import { isSecretOption } from '../../../../base/secret-options.js';
import type { ConnectorDefinition, TypeDescription } from '../../../../connectors/control/ports.js';
import type { SecretValue } from '../../../../metadata/catalogue/secret-resource.js';
import { endpointOf } from '../../../serving/connectors/endpoint.js';
import { commandLine } from './advice.js';
import type { Draft } from './draft.js';
import { readUrl, schemeOf } from './given-url.js';
import { invalid } from './ground.js';

/* Separates the URL and options of a connector from their secrets, and binds the secrets to its server. */

type TargetFields = Pick<ConnectorDefinition, 'url' | 'options' | 'secrets'>;

const ENTRIES_MAX = 100;
const OPTION_NAME = /^[A-Za-z][\w.-]{0,99}$/;

/**
 * Puts new and newly bound secrets into the draft. A definition in the settings is complete, so it inherits nothing from `before`.
 * @param types those of the connector's kind. @throws BrokerError RMQ-1047.
 */
export function defineTarget(
  draft: Draft,
  types: readonly TypeDescription[],
  before: ConnectorDefinition,
  ask: ConnectorAsk,
): TargetFields {
  const isFromSettings = before.origin === 'settings';
  const kept: TargetFields = isFromSettings ? { url: '', options: {}, secrets: {} } : before;
  const options = new Map(Object.entries(kept.options));
  const names = new Map(Object.entries(kept.secrets));
  const values = new Map<string, string>();
  const url = takeUrl(draft, kept.url, ask, names, values);
  const type = typeOf(types, url);
  if (before.url !== '' && !type.schemes.includes(schemeOf(before.url)))
    throw invalid(`the type of a ${type.kind} cannot be changed; create one with another name`);

  for (const [key, value] of entriesOf(ask.options)) {
    if (value !== null && values.has(key)) throw invalid(`${key} is given twice`);
    options.delete(key);
    names.delete(key);
    if (value === null) continue;
    if (!isSecretOption(type, key)) options.set(key, value);
    else if (value !== '') values.set(key, value);
  }
  for (const [key, name] of entriesOf(ask.secrets)) {
    if (name === null) names.delete(key);
    else if (values.has(key)) throw invalid(`${key} is given both as a value and as the name of a secret`);
    else if (key === 'url' || isSecretOption(type, key)) names.set(key, name);
    else throw invalid(`${key} cannot be a secret; these can: ${['password', 'url', ...type.secretOptions].join(', ')}`);
  }
  if (options.size + names.size + values.size > ENTRIES_MAX) throw invalid(`it has more than ${ENTRIES_MAX} options and secrets`);
  if (isOwnUrl(url) && (names.has('url') || names.has('password') || values.has('password')))
    throw invalid('it connects to no server, so it takes no password or secret URL');

  const endpoint = endpointOf(url, Object.fromEntries(options));
  if (!isOwnUrl(url) && endpoint.includes('@')) throw invalid('an option that names a server must not contain a user or password');
  for (const [key, name] of names) if (!values.has(key)) bind(draft, findSecret(draft, key, name), key, ask.name, endpoint);
  for (const [key, value] of values) {
    const old = draft.reader.get('secret', { tenant: ask.tenant, name: before.secrets[key] ?? '' });
    // A new value gets a new name, so the running connector keeps its secret if the change is refused.
    const isSame = isFromSettings && old?.owner === ask.name && old.value === value && old.endpoint === endpoint;
    const name = isSame ? old.name : `${ask.name}.${key}.${randomBytes(3).toString('hex')}`;
    draft.put('secret', { tenant: ask.tenant, name, value, endpoint, owner: ask.name, isFromSettings });
    names.set(key, name);
  }
  return { url, options: Object.fromEntries(options), secrets: Object.fromEntries(names) };
}

/** @returns the URL that may be shown. Its secrets are added to `values`. */
function takeUrl(draft: Draft, kept: string, ask: ConnectorAsk, names: Map<string, string>, values: Map<string, string>): string {
  const text = ask.url || kept;
  const secretName = ask.secrets?.url ?? null;
  if (secretName !== null) {
    const { value } = findSecret(draft, 'url', secretName);
    const server = serverOf(value);
    if (server === null) throw invalid(`the secret "${secretName}" ${faultOfDecryption(value) ?? 'is not a URL'}`);
    if (ask.url && ask.url !== server) throw invalid('url is given both as a value and as the name of a secret');
    return server;
  }
  if (text === '') throw invalid('the URL is missing');
  // A form sends back the URL that it was shown.
  if (text === kept && (ask.isUrlSecret !== true || names.has('url'))) return kept;
  const { shown, secrets } = readUrl(text, ask.isUrlSecret);
  names.delete('url');
  for (const [key, value] of Object.entries(secrets)) values.set(key, value);
  return shown;
}

function typeOf(types: readonly TypeDescription[], url: string): TypeDescription {
  const type = types.find(({ schemes }) => schemes.includes(schemeOf(url)));
  if (type !== undefined) return type;
  throw invalid(`the scheme "${schemeOf(url)}" is unknown; these exist: ${types.flatMap(({ schemes }) => schemes).join(', ')}`);
}

/** A malformed name is not repeated, because it may be a value in the wrong place. */
function entriesOf(table: ConnectorAsk['options'] = {}): [string, string | null][] {
  const entries = Object.entries(table);
  if (entries.every(([key]) => OPTION_NAME.test(key))) return entries;
  throw invalid('the name of an option must have only letters, digits, dots, underscores and hyphens');
}

/** An unknown name is not repeated, because it may be the secret itself. */
function findSecret({ reader, tenant }: Draft, key: string, name: string): SecretValue {
  const secret = reader.get('secret', { tenant, name });
  if (secret === null)
    throw invalid(`the secret that is named for ${key} does not exist`, 'Create it first; `robust-ctl secret set NAME` does that');
  return secret;
}

function bind(draft: Draft, secret: SecretValue, key: string, connector: string, endpoint: string): void {
  const { name, owner } = secret;
  if (owner !== '' && owner !== connector) throw invalid(`the secret "${name}" belongs to the connector "${owner}"`);
  if (secret.endpoint === '') draft.put('secret', { ...secret, endpoint });
  else if (secret.endpoint !== endpoint) {
    const command = commandLine(draft.tenant, ['secret', 'set', name, '--for', endpoint]);
    const cure =
      owner === '' ? `Set the secret again for ${endpoint}; this does it: ${command}` : 'For another server give it again, or unset it';
    throw invalid(`${key} was given for ${secret.endpoint}`, cure);
  }
}
