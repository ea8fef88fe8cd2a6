import type { NodeSample } from '../../../admin/ports.js';
import { isTlsKind, type ListenerDefinition } from '../../../settings/listeners.js';
import { CONNECTIONS } from '../../../telemetry/metrics/families.js';
import type { ShardMetrics } from '../../../telemetry/metrics/shard-metrics.js';
import { COUNT, keysOf, LISTENERS_MAX } from '../../../telemetry/metrics/slots.js';
import { HANDSHAKE_FAILURE, HANDSHAKES_DONE, HEADER_REFUSAL, HEADERS_ACCEPTED, wayInOf } from '../../../telemetry/metrics/way-in.js';

/** What `/metrics` says of each listener. Those without TLS have no handshakes, and those without proxies no headers. */
export function listenerSamples(shards: readonly ShardMetrics[], listeners: readonly ListenerDefinition[]): NodeSample[] {
  const withTls = listeners.filter(({ kind }) => isTlsKind(kind));
  const proxied = listeners.filter(({ proxy_protocol }) => proxy_protocol !== 'off');
  const gauge = (first: number, tag: number): number =>
    shards.reduce((total, { counts }) => total + counts[first + Math.min(tag, LISTENERS_MAX - 1)], 0);
  const counted = (slot: number, tag: number): number => shards.reduce((total, { counts }) => total + wayInOf(counts, tag)[slot], 0);
  const byReason = (reasons: Readonly<Record<string, number>>, of: readonly ListenerDefinition[]): NodeSample['samples'] =>
    of.flatMap(({ name, tag }) => keysOf(reasons).map((reason) => [{ listener: name, reason }, counted(reasons[reason], tag)] as const));
  return [
    {
      name: CONNECTIONS,
      kind: 'gauge',
      help: 'Open connections',
      samples: listeners.map(({ name, tag, protocol }) => [{ protocol, listener: name }, gauge(COUNT.connections, tag)]),
    },
    {
      name: 'robustmq_tls_handshakes_total',
      kind: 'counter',
      help: 'TLS handshakes that succeeded',
      samples: withTls.map(({ name, tag }) => [{ listener: name }, counted(HANDSHAKES_DONE, tag)]),
    },
    {
      name: 'robustmq_tls_handshakes_failed_total',
      kind: 'counter',
      help: 'TLS handshakes that failed or were refused, by reason',
      samples: byReason(HANDSHAKE_FAILURE, withTls),
    },
    {
      name: 'robustmq_tls_handshakes_waiting',
      kind: 'gauge',
      help: 'Connections whose TLS handshake is in progress or queued',
      samples: withTls.map(({ name, tag }) => [{ listener: name }, gauge(COUNT.handshakesWaiting, tag)]),
    },
    {
      name: 'robustmq_proxy_headers_total',
      kind: 'counter',
      help: 'PROXY protocol headers that were accepted',
      samples: proxied.map(({ name, tag }) => [{ listener: name }, counted(HEADERS_ACCEPTED, tag)]),
    },
    {
      name: 'robustmq_proxy_headers_refused_total',
      kind: 'counter',
      help: 'Connections closed because they sent no valid PROXY protocol header',
      samples: byReason(HEADER_REFUSAL, proxied),
    },
  ];
}
