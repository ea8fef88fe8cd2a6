import type { AuthSourceSettings } from './auth-source-schema.js';
import { isTlsKind, listenersOf, tableOfListener } from './listeners.js';
import type { Settings } from './schema.js';

/*
  An operator who gives a certificate or a CA expects that connections are encrypted and verified with it. Where another setting keeps it
  from being used, passwords would travel in clear or clients would enter unverified, so the settings are refused.
*/

type Fault = readonly [path: string, what: string];

const NOT_ENCRYPTED = 'is set, but the connection would not use TLS';

/** @param isGiven says whether a file, a variable or an argument sets a path. */
export function unusedCertificatesIn(settings: Settings, isGiven: (path: string) => boolean): Fault[] {
  return [...faultsOfSwitches(settings, isGiven), ...faultsOfClientAuthorities(settings, isGiven), ...faultsOfConnections(settings)];
}

function faultsOfSwitches({ kafka, amqp, http }: Settings, isGiven: (path: string) => boolean): Fault[] {
  const tables = {
    'kafka.tls': kafka.tls,
    'amqp.tls': amqp.tls,
    'http.tls': http.tls,
    'amqp.management.tls': amqp.management.tls,
  };
  // An explicitly disabled TLS listener is harmless. An HTTP port whose TLS is off serves plain text, unless the port is disabled too.
  const isClosed: Readonly<Record<string, boolean>> = {
    'kafka.tls': isGiven('kafka.tls.enabled'),
    'amqp.tls': isGiven('amqp.tls.enabled'),
    'http.tls': !http.enabled,
    'amqp.management.tls': amqp.management.enabled === false,
  };
  return Object.entries(tables).flatMap(([name, table]): Fault[] => {
    if (table.enabled || isClosed[name]) return [];
    const key = ['cert', 'sni', 'ca', 'psk_file'].find((one) => Reflect.get(table, one)?.length > 0);
    return key === undefined ? [] : [[`${name}.${key}`, `is set, but ${name} is off: set ${name}.enabled = true, or remove it`]];
  });
}

/** With `verify = "none"` written out, the operator knows that no client is verified. */
function faultsOfClientAuthorities(settings: Settings, isGiven: (path: string) => boolean): Fault[] {
  const { tls, mqtt } = settings;
  const faults: Fault[] = [];
  const listeners = listenersOf(settings);
  const notVerified = 'is set, but clients would not be asked for a certificate: set verify = "required" or "optional", or remove it';
  if (tls.ca !== '' && !isGiven('tls.verify') && listeners.every(({ ca }) => ca !== tls.ca)) faults.push(['tls.ca', notVerified]);
  for (const listener of listeners.filter(({ kind, verify }) => isTlsKind(kind) && verify === 'none')) {
    const pathOf = (key: string): string => `${tableOfListener(mqtt, listener)}.${key}`;
    if (isGiven(pathOf('verify'))) continue;
    if (listener.ca !== '') faults.push([pathOf('ca'), `${notVerified}; to complete the server's own chain, set chain`]);
    else if (listener.identity_from !== 'cn') faults.push([pathOf('identity_from'), notVerified]);
  }
  return faults;
}

function faultsOfConnections({ mqtt, auth, http, storage: { remote } }: Settings): Fault[] {
  const faults: Fault[] = [];
  const report = (path: string, step: string): void => void faults.push([path, `${NOT_ENCRYPTED}: ${step}, or remove it`]);
  for (const [index, { url, ca, cert }] of mqtt.bridges.entries())
    if (url.startsWith('mqtt:') && (ca !== '' || cert !== ''))
      report(`mqtt.bridges.${index}.${ca === '' ? 'cert' : 'ca'}`, 'begin the url with mqtts://');
  for (const [index, source] of auth.sources.entries()) {
    if (!('tls' in source) || (source.tls.ca === '' && !source.tls.enabled)) continue;
    const step = stepToTls(source);
    if (step !== null) report(`auth.sources.${index}.tls.${source.tls.ca === '' ? 'enabled' : 'ca'}`, step);
  }
  if (http.oidc.ca !== '' && isPlainHttp(http.oidc.issuer)) report('http.oidc.ca', 'begin the issuer with https://');
  if (remote.ca_file !== '' && remote.url.startsWith('webhdfs:')) report('storage.remote.ca_file', 'begin the url with swebhdfs://');
  else if (remote.ca_file !== '' && isPlainHttp(remote.endpoint)) report('storage.remote.ca_file', 'begin the endpoint with https://');
  return faults;
}

/** Returns null if all connections of the source use its table `tls`. */
function stepToTls(source: Extract<AuthSourceSettings, { tls: unknown }>): string | null {
  if (source.type === 'http') return [source.url, source.refresh_url].some(isPlainHttp) ? 'begin url and refresh_url with https://' : null;
  if (source.type === 'ldap') return source.url.startsWith('ldaps') || source.start_tls ? null : 'use ldaps:// or set start_tls = true';
  return source.tls.enabled ? null : 'set tls.enabled = true';
}

function isPlainHttp(url: string): boolean {
  return URL.canParse(url) && new URL(url).protocol === 'http:';
}
