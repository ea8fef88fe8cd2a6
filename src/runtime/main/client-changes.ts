import { describeError } from '../../base/errors.js';
import type { Propose } from '../cluster/formation/ports.js';
import type { AuditTrail } from '../core/audit/audit-trail.js';
import { changedByCommand } from '../core/audit/audited-changes.js';
import type { ClientChanges } from '../serving/shard/kafka-catalogue.js';

/** Takes what clients of shards want changed to the catalogue, and writes down who it was. @returns why each is not so, in words, or null. */
export async function changeForClient(
  propose: Propose,
  audit: Pick<AuditTrail, 'onChanged'>,
  { commands, by }: ClientChanges,
): Promise<readonly (string | null)[]> {
  const faults = await faultsOf(propose, commands);
  for (const [at, command] of commands.entries()) {
    const change = changedByCommand(command);
    if (change !== null) audit.onChanged([{ ...change, by, error: faults[at] }]);
  }
  return faults;
}

async function faultsOf(propose: Propose, commands: ClientChanges['commands']): Promise<readonly (string | null)[]> {
  try {
    const outcomes = await propose(commands);
    return outcomes.map((outcome) => (outcome.isOk ? null : outcome.detail));
  } catch (error) {
    return commands.map(() => describeError(error)); // There is no leader now, or it did not answer.
  }
}
