import type { NodeCertificate, NodeListener, NodePage, NodeShard } from '../../admin/questions/node.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import type { Settings } from '../../settings/schema.js';
import { COUNT, LISTENERS_MAX } from '../../telemetry/metrics/slots.js';
import { COUNTER } from '../../transport/ports.js';
import { diskOf } from '../core/data-directory/free-space.js';
import { residentBytes } from '../core/threads/resident-memory.js';
import type { CertificateTerm } from '../core/tls/certificate-terms.js';
import type { AboutNode } from '../operations/operators/about-node.js';
import { checksOf, type NodeFacts } from './admin-access.js';

type KnownParts = Pick<
  NodeFacts,
  | 'settings'
  | 'transportKind'
  | 'counters'
  | 'supervisor'
  | 'descriptors'
  | 'metadata'
  | 'membership'
  | 'auth'
  | 'listeners'
  | 'watch'
  | 'cells'
>;

/** What a node that serves clients says of itself. */
export function aboutNode(node: KnownParts): AboutNode {
  const settings = node.settings.inForce;
  const { listeners } = node;
  return {
    settings,
    origins: node.settings.origins(),
    protocols: [...new Set(listeners.definitions.map(({ protocol }) => protocol))],
    bridges: node.counters.metrics.flatMap((_, shard) => {
      return (node.supervisor.statusOf(shard)?.bridges ?? []).map((report) => ({ shard, report }));
    }),
    sources: node.auth.status?.sources ?? {},
    encryption: node.metadata.encryption,
    testSource: (name, facts) => node.auth.testSource(name, facts),
    page: () => ({
      ...pageOf(settings, listeners.certificates.expiries),
      transport: node.transportKind,
      ...listeners.engines,
      listeners: [
        ...ofClients(node),
        ...ofManagement(listeners.management.url),
        ...ofOperators(settings, node.metadata.grpcAddress, listeners.http?.address ?? ''),
      ],
      shards: node.counters.metrics.map((_, shard) => shardOf(node, shard)),
      checks: checksOf(node).map(({ name, isWell, sentence }) => ({ name, isWell, sentence })),
    }),
  };
}

/** What every node can say, whatever its roles. */
export function pageOf(
  settings: Settings,
  terms: readonly CertificateTerm[],
): Omit<NodePage, 'transport' | 'listeners' | 'shards' | 'checks'> {
  const path = settings.data_path;
  return {
    ...{ name: settings.node.id, roles: settings.roles, startedAtMs: Math.round(performance.timeOrigin), nowMs: Date.now() },
    versions: { robustmq: PRODUCT_VERSION, node: process.version, openssl: process.versions.openssl },
    memoryBytes: residentBytes(),
    disk: { path, ...(diskOf(path) ?? { freeBytes: null, totalBytes: null }) },
    certificates: terms.map(certificateOf),
  };
}

/** gRPC and HTTP. An empty address: it is not open. */
export function ofOperators({ grpc, http }: Settings, grpcAddress: string, httpAddress: string): NodeListener[] {
  const all = [
    { name: 'grpc', address: grpcAddress, isTls: grpc.tls.cert !== '' },
    { name: 'http', address: httpAddress, isTls: http.tls.enabled },
  ];
  return all.flatMap(({ name, address, isTls }) => {
    const scheme = name === 'grpc' ? '' : isTls ? 'https://' : 'http://';
    return address === '' ? [] : [{ name, protocol: name, address: scheme + address, isTls, connections: null }];
  });
}

function ofManagement(url: string): NodeListener[] {
  return url === '' ? [] : [{ name: 'amqp.management', protocol: 'http', address: url, isTls: url.startsWith('https'), connections: null }];
}

function ofClients({ listeners, counters }: KnownParts): NodeListener[] {
  return listeners.open.map(({ name, url, isTls }, at) => {
    const { protocol, tag } = listeners.definitions[at];
    const slot = COUNT.connections + Math.min(tag, LISTENERS_MAX - 1);
    return { name, protocol, address: url, isTls, connections: counters.metrics.reduce((sum, { counts }) => sum + counts[slot], 0) };
  });
}

function shardOf({ supervisor, counters, watch }: KnownParts, shard: number): NodeShard {
  const status = supervisor.statusOf(shard);
  return {
    ...{ shard, isServing: supervisor.isServing(shard), busy: watch.numbers.busyOf(shard) },
    connections: watch.numbers.connectionsOf(shard),
    ...{ sessions: status?.sessions ?? 0, subscriptions: status?.subscriptions ?? 0 },
    outputBytes: counters.transports[shard][COUNTER.outputBytes],
    isOverloaded: (status?.shedLevel ?? 0) > 0,
  };
}

function certificateOf({ listener, host, kind, name, notBeforeMs, notAfterMs }: CertificateTerm): NodeCertificate {
  const endsAtMs = Number.isFinite(notAfterMs) ? notAfterMs : null;
  return { listener, host, kind, name, beginsAtMs: notBeforeMs, endsAtMs };
}
