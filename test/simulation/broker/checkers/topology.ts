import { type History, NEVER } from '../history.js';
import type { Finding } from './finding.js';

/** The promises of AMQP's topology concern the state of shards, so `topology/topology-clients.ts` checks them while those live. */
export function checkTopology({ topology }: History): Finding[] {
  return topology.faults.map(({ kind, text }) => ({ kind: `topology: ${kind}`, text, fromMs: 0, toMs: NEVER }));
}
