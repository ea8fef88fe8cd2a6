import type { NodeSample } from '../../../admin/ports.js';
import type { BridgeReport } from '../../../connectors/mqtt/bridge.js';
import { keysOf } from '../../../telemetry/metrics/slots.js';

/** What `/metrics` says of each bridge: as of the last second, and from 0 when its shard was replaced. */
export function bridgeSamples(reports: readonly BridgeReport[]): NodeSample[] {
  if (reports.length === 0) return [];
  const each = (value: (report: BridgeReport) => number): NodeSample['samples'] =>
    reports.map((report) => [{ bridge: report.name }, value(report)] as const);
  return [
    {
      name: 'robustmq_bridge_up',
      kind: 'gauge',
      help: '1 if the bridge is connected and forwarding',
      samples: each(({ state }) => (state === 'running' ? 1 : 0)),
    },
    {
      name: 'robustmq_bridge_messages_total',
      kind: 'counter',
      help: 'Messages that the bridge forwarded to the remote broker (out) and from it (in)',
      samples: reports.flatMap(({ name, sent, received }) => [
        [{ bridge: name, direction: 'out' }, sent] as const,
        [{ bridge: name, direction: 'in' }, received] as const,
      ]),
    },
    {
      name: 'robustmq_bridge_dropped_total',
      kind: 'counter',
      help: 'Messages that the bridge dropped',
      samples: reports.flatMap(({ name, dropped }) =>
        keysOf(dropped).map((reason) => [{ bridge: name, reason }, dropped[reason]] as const),
      ),
    },
    {
      name: 'robustmq_bridge_held',
      kind: 'gauge',
      help: 'Messages held back because the remote broker refuses them for now, including later ones of the same topic',
      samples: each(({ held }) => held),
    },
  ];
}
