import { unpack } from 'msgpackr';
import { assert } from '../../../base/assert.js';
import { sessionKey } from '../../../base/tenant-names.js';
import type { GroupLog } from '../../../journal/ports.js';
import { takeUp } from '../../core/set-aside.js';
import type { ShardContext } from '../context.js';
import { FORMER_SESSION_TABLE, WILL_TABLE } from '../sessions/lane-rows.js';
import { frameOfWill } from '../sessions/publish-will.js';
import { sessionRowOf } from '../sessions/rows.js';

/**
 * Sends the wills that the migration to format 9 could not leave in the row of a session (sessions/lane-rows.ts). Each row goes in the
 * entry that has its message, so a start that is killed sends the rest next time.
 */
export function sendFormerWills(context: ShardContext, log: GroupLog, send: (key: string, frame: Uint8Array) => void): void {
  const each = (name: string, take: (key: string, value: Uint8Array) => void): void => {
    const table = log.table(name);
    // The keys of wills under way begin with their time.
    for (const key of Array.from(table.entries(), ([key]) => key).sort()) {
      const value = new Uint8Array(table.get(key) ?? []);
      if (takeUp(context, 'will', key, () => take(key, value))) table.delete(key);
    }
  };
  each(WILL_TABLE, (_key, value) => {
    const [tenant, frame] = unpack(value) as [string, Uint8Array];
    send(sessionKey(tenant, ''), frame);
  });
  each(FORMER_SESSION_TABLE, (laneAndKey, value) => {
    const row = sessionRowOf(value);
    assert(row !== null, 'the migration has read the row');
    const session = context.makeSession(laneAndKey.slice(laneAndKey.indexOf('.') + 1), row.protocol);
    session.takeOwner({ owner: row.owner ?? null, isOwnerStored: false, isSuperuser: row.isSuperuser ?? false, sourceRoles: undefined });
    const frame = row.will === null ? null : frameOfWill(context, session, row.will);
    if (frame !== null) send(session.key, frame);
  });
}
