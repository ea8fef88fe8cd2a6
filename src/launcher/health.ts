import * as z from 'zod';
import type { StatusReport } from './status-page.js';

/** A node with only the role meta needs all its checks, and does not report `isNeeded`. */
const NODE_CHECKS = z.object({
  checks: z.array(z.object({ name: z.string(), isWell: z.boolean(), isNeeded: z.boolean().default(true), sentence: z.string() })),
});

/** Why the server is not ready, by the rule of `/health/ready`. The list is empty if it is ready. */
export function readinessFaults({ state, node }: Pick<StatusReport, 'state' | 'node'>): string[] {
  if (state !== 'ready') return [`the server is ${state}`];
  const { checks } = NODE_CHECKS.parse(node);
  return checks.filter(({ isWell, isNeeded }) => isNeeded && !isWell).map(({ name, sentence }) => `${name}: ${sentence}`);
}
