import type { RunningNode } from '../../src/runtime/main/node.js';
import { emptyCatalogue } from '../clients/empty-catalogue.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { eventually } from '../resilience/deadline.js';

/**
 * Runs on a broker of three shards that other tests of the process have had: it has no connections, sessions, messages, users, rules and tenants. Whoever stops,
 * restarts or harms a node, or looks at its log and its counters, has one of his own (`withNode`).
 */
export async function withSharedNode(run: (node: RunningNode) => Promise<void>, ...assignments: readonly string[]): Promise<void> {
  await run(await sharedNode(...assignments));
}

export async function sharedNode(...assignments: readonly string[]): Promise<RunningNode> {
  const node = await sharedBroker(...assignments);
  await emptyCatalogue(node);
  await eventually('connections of the test before are gone', () => node.connections() === 0);
  return node;
}
