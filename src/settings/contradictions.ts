import { isIP } from 'node:net';
import { chainOf, takesAnonymous, UNVERIFIED_SOURCE } from './auth-chain.js';
import { faultsOfAuth } from './auth-schema.js';
import { faultsOfBootstrap } from './bootstrap-schema.js';
import { faultsOfBridges } from './bridge-schema.js';
import { faultsOfConnectors } from './connectors-schema.js';
import { faultsOfStream } from './journal-schema.js';
import { faultsOfListeners } from './listener-schema.js';
import { listenerNamesOf, listenersOf } from './listeners.js';
import { faultsOfMetadata } from './metadata-schema.js';
import { faultsOfOidc } from './oidc-schema.js';
import type { Settings } from './schema.js';
import { faultsOfStorage } from './storage-schema.js';
import { faultsOfSharedTls } from './tls-schema.js';
import { doubtsOfFilters, faultsOfFilters } from './topic-filters.js';
import { unusedSettingsIn } from './unused-settings.js';

/** What each value may be alone, but not together. */
export function contradictionsIn(settings: Settings): (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const report = (path: string, what: string): number => faults.push([path, what]);
  const { mqtt, node, metadata, grpc, http } = settings;
  if (mqtt.output_low_mark >= mqtt.output_high_mark) report('mqtt.output_low_mark', 'must be below mqtt.output_high_mark');
  if (mqtt.output_high_mark >= mqtt.output_bytes_max) report('mqtt.output_high_mark', 'must be below mqtt.output_bytes_max');
  if (mqtt.packet_bytes_max >= mqtt.output_bytes_max) report('mqtt.packet_bytes_max', 'must be below mqtt.output_bytes_max');
  faults.push(...faultsOfSharedTls(settings.tls), ...faultsOfListeners(settings));
  const names = new Set<string>();
  for (const [index, stream] of settings.streams.entries()) {
    const { name } = stream;
    if (names.has(name)) report(`streams.${index}`, `"${name}" is defined twice`);
    names.add(name);
    for (const fault of faultsOfStream(stream)) report(`streams.${index}`, `"${name}": ${fault}`);
    if (stream.tier !== 'off' && settings.storage.remote.url === '')
      report(`streams.${index}`, `"${name}": a tier needs storage.remote.url`);
  }
  if (new Set(settings.roles).size < settings.roles.length) report('roles', 'contains the same role twice');
  if (grpc.enabled && grpc.port !== 0 && settings.cluster.port === grpc.port) report('cluster.port', 'must differ from grpc.port');
  if (metadata.peers.length > 0 && !settings.roles.includes('meta')) report('metadata.peers', 'needs "meta" in roles');
  faults.push(...faultsOfMetadata(node.id, metadata, grpc, isLoopback(grpc.host)));
  faults.push(...faultsOfAuth(settings.auth, listenerNamesOf(settings)));
  faults.push(...faultsOfBootstrap(settings.bootstrap));
  faults.push(...faultsOfOidc(http.oidc, http.behind_proxy && node.advertised_host === ''));
  faults.push(...faultsOfUnverifiedNames(settings));
  faults.push(...faultsOfBridges(mqtt.bridges));
  faults.push(...faultsOfConnectors(settings.connectors));
  faults.push(...faultsOfFilters(settings));
  faults.push(...faultsOfStorage(settings.storage));
  if ((http.tls.cert === '') !== (http.tls.key === '')) report('http.tls.cert', 'and key must be set together');
  const managementTls = settings.amqp.management.tls;
  if ((managementTls.cert === '') !== (managementTls.key === '')) report('amqp.management.tls.cert', 'and key must be set together');
  return faults;
}

/** A listener that accepts any name is open to all clients, so the checks for anonymous listeners must apply to it. */
function faultsOfUnverifiedNames(settings: Settings): (readonly [path: string, what: string])[] {
  const { auth, security } = settings;
  const closed = listenerNamesOf(settings).find(
    (name) => chainOf(auth, name).includes(UNVERIFIED_SOURCE) && !takesAnonymous(auth, security.profile, name, false),
  );
  if (closed === undefined) return [];
  const path = chainOf(auth, closed) === auth.chain ? 'auth.chain' : 'auth.listeners';
  return [[path, `"${UNVERIFIED_SOURCE}" accepts every client, but the listener "${closed}" does not allow anonymous clients`]];
}

/** What works, and not as its writer may think. */
export function doubtsIn(settings: Settings, isGiven: (path: string) => boolean): (readonly [path: string, what: string])[] {
  return [...doubtsOfHttp(settings), ...doubtsOfPublicHost(settings), ...doubtsOfFilters(settings), ...unusedSettingsIn(settings, isGiven)];
}

function doubtsOfPublicHost({ node, kafka, rocketmq, roles }: Settings): (readonly [path: string, what: string])[] {
  if (node.advertised_host === '' || isLoopback(node.advertised_host) || !roles.includes('broker')) return [];
  const local = Object.entries({ 'kafka.tcp': kafka.tcp, 'kafka.tls': kafka.tls, 'rocketmq.broker': rocketmq.broker })
    .filter(([, one]) => one.enabled !== false && isLoopback(one.host) && one.advertised_host === '' && one.advertised_port === 0)
    .map(([name]) => name);
  if (local.length === 0) return [];
  const what = `sends the clients of ${local.join(' and ')} to "${node.advertised_host}", but only the loopback address is served`;
  return [['node.advertised_host', `${what}: set host or advertised_host for each listener`]];
}

function doubtsOfHttp({ http }: Settings): (readonly [path: string, what: string])[] {
  if (!http.enabled || isLoopback(http.host) || http.tls.enabled || http.behind_proxy) return [];
  const what = 'is reachable from other machines without TLS, so signing in to the dashboard from there is refused';
  return [['http.host', `${what}: set http.tls.enabled, or http.behind_proxy if a proxy in front does TLS`]];
}

/** To let everybody in from beyond this machine must be written out. @returns the listener that does, as RMQ-1012 names it; null: none. */
export function exposureOf(settings: Settings): string | null {
  const { auth, security } = settings;
  if (security.profile === 'open') return null;
  const { management } = settings.amqp;
  const hasManagement = management.enabled !== false && settings.roles.includes('broker');
  const managementPort = hasManagement ? [{ name: 'amqp.management', kind: 'tcp', host: management.host }] : [];
  const open = [...listenersOf(settings), ...managementPort].find(({ name, kind, host }) => {
    return kind !== 'unix' && !isLoopback(host) && takesAnonymous(auth, security.profile, name, false);
  });
  return open === undefined ? null : `${open.name}.host = "${open.host}"`;
}

/** True for addresses that only this machine reaches. A name other than localhost could mean anything. */
export function isLoopback(host: string): boolean {
  if (host === 'localhost') return true;
  return isIP(host) === 4 ? host.startsWith('127.') : host === '::1';
}
