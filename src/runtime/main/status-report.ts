import { faultsOfTerms } from '../core/tls/certificate-terms.js';
import { checksOf, type NodeFacts } from './admin-access.js';

/** What `robust-server status` shows, as plain data. */
export function statusReport(node: NodeFacts): object {
  const { supervisor, cells, counters, listeners } = node;
  const shards = counters.metrics.map((_, shard) => ({
    shard,
    phase: supervisor.phaseOf(shard),
    ...supervisor.statusOf(shard),
    connections: cells.connectionsOf(shard),
    ...counters.statusOf(shard),
  }));
  return {
    checks: checksOf(node).map(({ name, isWell, isNeeded, sentence }) => ({ name, isWell, isNeeded, sentence })),
    transport: node.transportKind,
    shardRestarts: supervisor.restarts,
    connectionsRefused: node.dealer.refused,
    acceptErrors: counters.acceptErrors + listeners.acceptErrors,
    isShortOfDescriptors: node.descriptors.isShort,
    certificates: listeners.certificates.expiries,
    certificateFaults: faultsOfTerms(listeners.certificates.expiries, Date.now()),
    metadata: node.metadata.status,
    auth: node.auth.status,
    shards,
  };
}
