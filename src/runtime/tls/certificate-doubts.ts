import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { BrokerError } from '../../base/errors.js';
import { isLoopback } from '../../settings/contradictions.js';
import { httpTlsOf, isTlsKind, type ListenerDefinition, listenersOf, managementTlsOf, tableOfListener } from '../../settings/listeners.js';
import type { Settings } from '../../settings/schema.js';
import type { TlsMaterial } from '../../transport/tls/material.js';
import { faultOfTerm, termsOf } from './certificate-terms.js';
import { checkMaterial } from './check-material.js';
import { doubtsOfCiphers } from './cipher-doubts.js';
import type { FileFlaw } from './file-flaws.js';
import { readMaterial, readPeerFiles } from './read-material.js';

type Doubt = readonly [path: string, what: string];

/** The listeners whose address the broker tells its clients. They then verify the certificate against that address. */
const ADVERTISED = ['kafka.tls', 'rocketmq.broker'];

/** Finds certificates with which the server starts, but which its clients will refuse. */
export function doubtsOfCertificates(settings: Settings, nowMs: number): Doubt[] {
  const { node, tls, http, mqtt } = settings;
  // Listeners that share the certificate of [tls] share its warnings too.
  const pathsByText = new Map<string, string>();
  for (const listener of [...listenersOf(settings), ...httpTlsOf(http), ...managementTlsOf(settings)]) {
    const material = materialOf(listener);
    if (material === null) continue;
    const own = tableOfListener(mqtt, listener);
    for (const term of termsOf(listener.name, material)) {
      const fault = faultOfTerm(term, nowMs);
      const key = term.kind === 'authority' ? 'ca' : term.kind === 'revoked-list' ? 'crl' : term.host === '' ? 'cert' : 'sni';
      const path = `${listener[key] === tls[key] ? 'tls' : own}.${key}`;
      if (fault !== null) pathsByText.set(`${path}: ${fault}`, path);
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
      pathsByText.set(`${hostPath} ${what}, so clients that verify it cannot connect`, hostPath);
    } else if (host === '' && isAdvertised && !isLoopback(listener.host) && !isValidFor(material, listener.host)) {
      const what = `clients are sent to an address of this machine; set it to a name in the certificate of ${certPath}`;
      pathsByText.set(`${hostPath} is not set, so Kafka and RocketMQ ${what}`, certPath);
    }
  }
  return Array.from(pathsByText, ([what, path]) => [path, what]);
}

/** Finds ciphers, CA certificates and revocation lists with which the server starts, but refuses its clients. */
export async function doubtsOfHandshakes(settings: Settings): Promise<Doubt[]> {
  const { tls, http, mqtt, grpc } = settings;
  const pathsByText = new Map<string, string>();
  for (const listener of [...listenersOf(settings), ...httpTlsOf(http), ...managementTlsOf(settings)]) {
    if (!isTlsKind(listener.kind)) continue;
    const pathOf = (key: 'cert' | 'ca' | 'crl' | 'ciphers'): string =>
      `${listener[key] === tls[key] ? 'tls' : tableOfListener(mqtt, listener)}.${key}`;
    const flaws: FileFlaw[] = [];
    unlessRefused(() => readMaterial(listener, { cert: '', key: '' }, flaws));
    for (const { setting, sentence } of flaws) {
      const key = (['cert', 'ca', 'crl'] as const).find((one) => setting === `${listener.name}.${one}`);
      const path = key === undefined ? setting : pathOf(key);
      pathsByText.set(`${path}${sentence.slice(setting.length)}`, path);
    }
    const material = listener.ciphers === '' ? null : materialOf(listener);
    if (material !== null && unlessRefused(() => checkMaterial(listener, material, 'node')) === null) continue;
    for (const doubt of await doubtsOfCiphers(listener, material)) pathsByText.set(`${pathOf('ciphers')}: ${doubt}`, pathOf('ciphers'));
  }
  const peerFlaws: FileFlaw[] = [];
  if (grpc.enabled) unlessRefused(() => readPeerFiles(grpc.tls, peerFlaws));
  for (const { setting, sentence } of peerFlaws) pathsByText.set(sentence, setting);
  return Array.from(pathsByText, ([what, path]) => [path, what]);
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
