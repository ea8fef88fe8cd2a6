import type { HealthCheck, NodeSample } from '../../../admin/ports.js';
import { PRODUCT_VERSION } from '../../../base/version.js';
import type { NodeStatus } from '../../../metadata/node-status.js';
import type { Labels } from '../../../telemetry/metrics/exposition.js';
import { residentBytes } from '../../core/threads/resident-memory.js';

/* What `/metrics` and `/health` say of every node, whatever its roles. */

export const NONE: Labels = {};

export function buildInfo(transport: string): NodeSample {
  const labels = { version: PRODUCT_VERSION, node: process.version, transport };
  return one('robustmq_build_info', 'gauge', 'Always 1; the labels have the versions and the transport', 1, labels);
}

export function processSamples(): NodeSample[] {
  const { user, system } = process.cpuUsage();
  return [
    one('process_cpu_seconds_total', 'counter', 'CPU time of the process', (user + system) / 1_000_000),
    one('process_resident_memory_bytes', 'gauge', 'Resident memory of the process', residentBytes()),
    one('process_start_time_seconds', 'gauge', 'Start of the process, as Unix time', performance.timeOrigin / 1000),
  ];
}

/** None before the node knows how it stands. */
export function raftSamples(status: NodeStatus | null): NodeSample[] {
  if (status === null) return [];
  const { term, commitIndex, appliedIndex, leader, nodeId } = status;
  const group = { group: 'metadata' };
  return [
    one(
      'robustmq_raft_apply_lag',
      'gauge',
      'Entries that are committed and not yet applied',
      Math.max(0, commitIndex - appliedIndex),
      group,
    ),
    one('robustmq_raft_term', 'gauge', 'Current Raft term', term, group),
    one('robustmq_raft_has_leader', 'gauge', '1 if a leader is elected and this node knows it', leader === 0 ? 0 : 1, group),
    one('robustmq_raft_is_leader', 'gauge', '1 if this node is the leader', leader === nodeId ? 1 : 0, group),
  ];
}

/** Not needed to serve clients: what is known goes on. */
export function leaderCheck(status: NodeStatus | null): HealthCheck {
  const hasLeader = status !== null && status.leader !== 0;
  const sentence = hasLeader ? `node ${status.leader} is the leader` : 'no leader elected; metadata cannot be changed';
  return { name: 'metadata', isWell: hasLeader, isNeeded: false, sentence };
}

export function one(name: string, kind: NodeSample['kind'], help: string, value: number, labels: Labels = NONE): NodeSample {
  return { name, kind, help, samples: [[labels, value]] };
}
