import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { BrokerError } from '../../../base/errors.js';
import { readPem } from '../../../base/pem-file.js';
import { isLoopback } from '../../../settings/contradictions.js';
import {
  HTTP_TAG,
  httpTlsOf,
  isTlsKind,
  type ListenerDefinition,
  listenersOf,
  MANAGEMENT_TAG,
  managementTlsOf,
  tableOfListener,
} from '../../../settings/listeners.js';
import type { Settings } from '../../../settings/schema.js';
import { chooseTlsEngine } from '../../../transport/tls/choose-engine.js';
import type { KeyPair, TlsMaterial } from '../../../transport/tls/material.js';
import { type CertificateTerm, faultOfTerm, termsOf } from './certificate-terms.js';
import { checkMaterial } from './check-material.js';
import { trialPair } from './development-authority.js';
import type { FileFlaw } from './file-flaws.js';
import { doubtsOfListener, type HandshakeDoubt } from './handshake-doubts.js';
import { readMaterial, readPeerFiles } from './read-material.js';

/** Without a severity it is a problem, which fails the check. */
type Doubt = readonly [path: string, what: string, severity?: 'warning'];

/** The listeners whose address the broker tells its clients. They then verify the certificate against that address. */
const ADVERTISED = ['kafka.tls', 'rocketmq.broker'];

/** Finds certificates with which the server starts, but which its clients will refuse. */
export function doubtsOfCertificates(settings: Settings, nowMs: number): Doubt[] {
  const { node, tls, http, mqtt, grpc } = settings;
  // Listeners that share the certificate of [tls] share its warnings too.
  const doubts = new Map<string, Doubt>();
  const add = (path: string, what: string, refusesClients = false): void => void doubts.set(what, doubtOf(path, what, refusesClients));
  for (const listener of [...listenersOf(settings), ...httpTlsOf(http), ...managementTlsOf(settings)]) {
    const material = materialOf(listener);
    if (material === null) continue;
    const own = tableOfListener(mqtt, listener);
    for (const { term, fault, refusesClients } of invalidTerms(termsOf(listener.name, material), nowMs)) {
      const key = term.kind === 'authority' ? 'ca' : term.kind === 'revoked-list' ? 'crl' : term.host === '' ? 'cert' : 'sni';
      const path = `${listener[key] === tls[key] ? 'tls' : own}.${key}`;
      add(path, `${path}: ${fault}`, refusesClients);
    }
    const isAdvertised = ADVERTISED.includes(listener.name);
    const isLinked = listener.name === 'http.tls' && !isLoopback(listener.host);
    if (!isAdvertised && !isLinked) continue;
    const certPath = `${listener.cert === tls.cert ? 'tls' : own}.cert`;
    const host = listener.advertised_host || node.advertised_host;
    const hostPath = `${host === node.advertised_host ? 'node' : own}.advertised_host`;
    const names = new X509Certificate(material.cert).subjectAltName;
    if (host !== '' && !isValidFor(material, host)) {
      const what = `= "${host}" is not a name in the certificate of ${certPath} (${names ?? 'it has no alternative names'})`;
      add(hostPath, `${hostPath} ${what}, so clients that verify it cannot connect`);
    } else if (host === '' && isAdvertised && !isLoopback(listener.host) && !isValidFor(material, listener.host)) {
      const what = `clients are sent to an address of this machine; set it to a name in the certificate of ${certPath}`;
      add(certPath, `${hostPath} is not set, so Kafka and RocketMQ ${what}`);
    }
  }
  const peerFiles = grpc.enabled ? unlessRefused(() => readPeerFiles(grpc.tls)) : null;
  for (const { term, fault, refusesClients } of invalidTerms(peerFiles === null ? [] : termsOf('grpc.tls', peerFiles), nowMs)) {
    const path = term.kind === 'authority' ? 'grpc.tls.ca' : 'grpc.tls.cert';
    add(path, `${path}: ${fault}`, refusesClients);
  }
  return [...doubts.values()];
}

function invalidTerms(
  terms: readonly CertificateTerm[],
  nowMs: number,
): { term: CertificateTerm; fault: string; refusesClients: boolean }[] {
  const valid = terms.filter((term) => faultOfTerm(term, nowMs) === null);
  // A bundle of CAs often has an expired one that no client uses, and a CA's old revocation list may stand beside its current one.
  const isSpare = ({ kind, name }: CertificateTerm): boolean =>
    valid.some((other) => other.kind === kind && (kind === 'authority' || (kind === 'revoked-list' && other.name === name)));
  return terms.flatMap((term) => {
    const fault = faultOfTerm(term, nowMs);
    return fault === null ? [] : [{ term, fault, refusesClients: !isSpare(term) }];
  });
}

/** Makes handshakes with each listener's engine, and finds the files with which the server starts, but refuses its clients. */
export async function doubtsOfHandshakes(settings: Settings): Promise<Doubt[]> {
  const { tls, http, mqtt, grpc, runtime } = settings;
  const doubts = new Map<string, Doubt>();
  const add = (path: string, what: string, refusesClients: boolean): void => void doubts.set(what, doubtOf(path, what, refusesClients));
  const protocolEngine = chooseTlsEngine(runtime.tls_engine, runtime.transport === 'node' ? 'node' : 'native').kind;
  let development: KeyPair | null = null;
  for (const listener of [...listenersOf(settings), ...httpTlsOf(http), ...managementTlsOf(settings)]) {
    if (!isTlsKind(listener.kind)) continue;
    if (listener.cert === '') development ??= await trialPair(Date.now());
    const pathOf = (key: HandshakeDoubt['key'] | 'ca'): string => {
      const isShared = key !== 'psk_file' && listener[key] !== '' && listener[key] === tls[key];
      return `${isShared ? 'tls' : tableOfListener(mqtt, listener)}.${key}`;
    };
    const flaws: FileFlaw[] = [];
    const material = unlessRefused(() => readMaterial(listener, development, flaws));
    for (const { setting, sentence, isSevere } of flaws) {
      const key = (['cert', 'ca', 'crl'] as const).find((one) => setting === `${listener.name}.${one}`);
      const path = key === undefined ? setting : pathOf(key);
      add(path, `${path}${sentence.slice(setting.length)}`, isSevere);
    }
    const isServedByNode = listener.tag === HTTP_TAG || listener.tag === MANAGEMENT_TAG || listener.engine === 'ws';
    const engine = isServedByNode ? 'node' : protocolEngine;
    if (material === null || unlessRefused(() => checkMaterial(listener, material, engine)) === null) continue;
    for (const { key, what, refusesClients } of await doubtsOfListener(listener, material, engine)) {
      add(pathOf(key), `${pathOf(key)}: ${what}`, refusesClients);
    }
  }
  const peerFlaws: FileFlaw[] = [];
  if (grpc.enabled) unlessRefused(() => readPeerFiles(grpc.tls, peerFlaws));
  for (const { setting, sentence, isSevere } of peerFlaws) add(setting, sentence, isSevere);
  return [...doubts.values()];
}

/** Finds the CA files of outgoing connections in which OpenSSL would find no certificate, without saying so. */
export function doubtsOfTrustedAuthorities({ auth, http }: Settings): Doubt[] {
  const ofSources = auth.sources.flatMap((source, at) => ('tls' in source ? [[`auth.sources.${at}.tls.ca`, source.tls.ca]] : []));
  return [...ofSources, ['http.oidc.ca', http.oidc.ca]].flatMap(([setting, path]): Doubt[] => {
    try {
      if (path !== '' && existsSync(path)) readPem(setting, path, 'certificate', readFileSync);
      return [];
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      return [[setting, error.line]];
    }
  });
}

function doubtOf(path: string, what: string, refusesClients: boolean): Doubt {
  return refusesClients ? [path, what] : [path, what, 'warning'];
}

/** Returns null for a listener without a certificate of its own, and for unusable files, which are reported as problems. */
function materialOf(listener: ListenerDefinition): TlsMaterial | null {
  if (!isTlsKind(listener.kind) || listener.cert === '') return null;
  return unlessRefused(() => readMaterial(listener, null));
}

function unlessRefused<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof BrokerError) return null;
    throw error;
  }
}

function isValidFor({ cert, byServerName }: TlsMaterial, host: string): boolean {
  if (isIP(host) !== 0) return new X509Certificate(cert).checkIP(host.split('%')[0]) !== undefined;
  return [cert, ...byServerName.map((pair) => pair.cert)].some((pem) => new X509Certificate(pem).checkHost(host) !== undefined);
}
