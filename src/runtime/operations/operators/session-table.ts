import type { SessionTable } from '../../../admin/ports.js';
import { BrokerError } from '../../../base/errors.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { keyText } from '../../../metadata/catalogue/keys.js';
import type { ResourceKey } from '../../../metadata/catalogue/resources.js';
import { liveNodes, SESSION_PREFIX } from '../../../metadata/cluster-records.js';
import type { AskedNode } from './answers/answerer.js';

/*
  The dashboard's sessions in the catalogue:

    setting   scope 0, key "formation.session.<hash of the cookie>"   the session as JSON (admin/http/session-record.ts)

  The keys are reserved, so gRPC refuses to write them, and nodes leave them out of a restore, so no feature level is needed.
*/

/** The outcomes of a write that another node was ahead of. */
const RACES: readonly string[] = ['conflict', 'exists', 'not-found'];

export function sessionTable(node: Pick<AskedNode, 'catalogue' | 'changeCatalogue'>, hasLeader: () => boolean): SessionTable {
  const { catalogue } = node;
  const propose = async (commands: readonly Command[]): Promise<void> => {
    if (!hasLeader()) throw new BrokerError('RMQ-1029', '(no metadata leader)'); // A sign-in must not wait for an election.
    for (const outcome of await node.changeCatalogue(commands))
      if (!outcome.isOk && !RACES.includes(outcome.code)) throw new BrokerError('RMQ-1031', `(session: ${outcome.detail})`);
  };
  return {
    hasOtherNodes: () => liveNodes(catalogue).length > 1,
    get: (hash) => {
      const record = catalogue.get('setting', keyOf(hash));
      return record === null ? null : { value: JSON.parse(record.value), revision: record.revision };
    },
    hashes: (limit) =>
      catalogue.list('setting', { prefix: keyText('setting', keyOf('')), limit }).map(({ key }) => key.slice(SESSION_PREFIX.length)),
    put: (hash, value, expected) => propose([{ kind: 'put-setting', value: { ...keyOf(hash), value: JSON.stringify(value) }, expected }]),
    delete: (hashes) => propose(hashes.map((hash) => ({ kind: 'delete-setting', key: keyOf(hash), expected: null }))),
  };
}

function keyOf(hash: string): ResourceKey<'setting'> {
  return { scope: 0, key: SESSION_PREFIX + hash };
}
