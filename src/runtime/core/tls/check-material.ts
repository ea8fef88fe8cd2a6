import { createSecureContext } from 'node:tls';
import { BrokerError } from '../../../base/errors.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import type { TlsEngineChoice } from '../../../transport/tls/choose-engine.js';
import {
  ciphersOf,
  contextOptionsOf,
  NO_AUTHORITIES,
  ServerNames,
  type TlsMaterial,
  type TlsRules,
} from '../../../transport/tls/material.js';
import { nativeContextOf } from '../../../transport/tls/native-context.js';

/* The main thread builds the same TLS contexts as the shards will, so that material which an engine refuses never reaches a shard. */

/** The setting to blame, and a call that throws if that setting is at fault. */
type Trial = readonly [setting: string, attempt: () => unknown];

export function rulesOf(definition: ListenerDefinition): TlsRules {
  const { verify, version_min, version_max, ciphers, crl_scope, record_bytes_max } = definition;
  return { verify, versionMin: version_min, versionMax: version_max, ciphers, crlScope: crl_scope, recordBytesMax: record_bytes_max };
}

/**
 * node:tls is tried with either engine, because it serves the HTTP ports and the WebSocket engine `ws`.
 * @throws BrokerError RMQ-1038 with the setting, its file and OpenSSL's reason.
 */
export function checkMaterial(definition: ListenerDefinition, material: TlsMaterial, engine: TlsEngineChoice['kind']): void {
  // OpenSSL must read the revocation lists here even if it will not apply them, so that a damaged one is refused.
  const rules: TlsRules = { ...rulesOf(definition), crlScope: 'chain' };
  const build = (tried: TlsMaterial): void => {
    createSecureContext(contextOptionsOf(tried, rules));
    new ServerNames(tried, rules).contextOf('');
    if (engine === 'native') nativeContextOf(tried, rules, []);
  };
  const error = errorOf(() => build(material));
  if (error === null) return;
  // OpenSSL does not say which file it refused, so they are added one by one.
  const { name, ciphers, cert, ca, crl, sni } = definition;
  const own: TlsMaterial = { ...material, crl: '', byServerName: [] };
  const pair: TlsMaterial = { ...own, ca: own.cert };
  const trials: Trial[] = [
    [`${name}.ciphers = "${ciphers}"`, () => createSecureContext({ ciphers: ciphersOf(material, rules), ca: NO_AUTHORITIES })],
    [`${name}.cert = "${cert}"`, () => build(pair)],
    ...material.byServerName.map(
      (named, at): Trial => [`${name}.sni[${named.host}].cert = "${sni[at].cert}"`, () => build({ ...pair, ...named })],
    ),
    [`${name}.ca = "${ca}"`, () => build(own)],
    [`${name}.crl = "${crl}"`, () => build({ ...own, crl: material.crl })],
  ];
  for (const [setting, attempt] of trials) {
    const cause = errorOf(attempt);
    if (cause !== null) throw new BrokerError('RMQ-1038', `(${setting}: ${cause.message})`, { cause });
  }
  throw new BrokerError('RMQ-1038', `(${name}: ${error.message})`, { cause: error });
}

function errorOf(attempt: () => unknown): Error | null {
  try {
    attempt();
    return null;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
