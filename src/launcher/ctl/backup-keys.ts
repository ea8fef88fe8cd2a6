import { SECRET_STATUS } from '../../admin/questions/secrets.js';
import { BrokerError } from '../../base/errors.js';
import type { NeededKey } from '../../base/key-trial.js';
import { RemoteError } from '../control-client.js';
import type { NodeClient } from './node-client.js';

/** Finds the keys that a backup needs and the broker lacks. This program usually has no keys of its own. */
export async function faultsOfKeys(node: NodeClient, needed: readonly NeededKey[] | null): Promise<string[]> {
  if (needed === null) return ['The broker is newer than this robust-ctl, which cannot tell which encryption keys the backup needs.'];
  if (needed.length === 0) return [];
  const status = await node.put(SECRET_STATUS, {}).catch((error: unknown) => {
    if (error instanceof BrokerError || error instanceof RemoteError) return null;
    throw error;
  });
  const faults = needed.flatMap(({ id, secrets }) => {
    const need = `The secrets in the backup (${secrets}) need the key ${id}`;
    if (status === null) return [`${need}. The broker did not answer whether it has that key.`];
    const missingOn = status.keys.find((key) => key.id === id)?.missingOn ?? ['all nodes'];
    return missingOn.length === 0 ? [] : [`${need}, which is missing on ${missingOn.join(', ')}.`];
  });
  const fault = status?.fault ?? null;
  return faults.length === 0 && fault !== null ? [`The broker reports that ${fault}.`] : faults;
}
