import type { Command } from '../../../metadata/catalogue/commands.js';
import { bridgeOwnersOf, dataNodes, profileOf, putBridgeOwners } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { Settings } from '../../../settings/schema.js';

/*
  The default client identifier of a bridge has `node.id` on a single node, and the id of the cluster in a cluster. A change would leave its
  session on the remote broker behind. So a node that has served alone records its id for its bridges before it becomes a member.
*/

/**
 * Returns the command that records this node's id, or null if there is nothing to record.
 * @param isFounder the founder's journal has the local sessions of its bridges, so its id wins. Any other node leaves a bridge alone that
 * another node has, because that may already run under its own identifier.
 */
export function claimBridges(reader: CatalogueReader, { node, mqtt }: Settings, isFounder: boolean): Command | null {
  if (mqtt.bridges.length === 0) return null;
  const owners = bridgeOwnersOf(reader);
  const profiles = dataNodes(reader).flatMap(({ id }) => profileOf(reader, id) ?? []);
  const isTaken = (name: string): boolean => owners.has(name) || profiles.some(({ bridges }) => bridges?.includes(name) ?? true);
  const claimed = mqtt.bridges.filter(
    ({ name, client_id }) => client_id === '' && (isFounder ? owners.get(name) !== node.id : !isTaken(name)),
  );
  for (const { name } of claimed) owners.set(name, node.id);
  return claimed.length === 0 ? null : putBridgeOwners(reader, owners);
}
