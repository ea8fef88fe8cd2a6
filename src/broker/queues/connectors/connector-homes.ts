import { createHash } from 'node:crypto';
import { pack, unpack } from 'msgpackr';
import type { GroupLog } from '../../../journal/ports.js';
import { answerWhenCommitted } from '../../core/leadership/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { RecordPlaces } from '../../streams/records/open-batches.js';
import type { Records } from '../../streams/records/ports.js';
import type { ShardRelays } from '../relays/shard-relays.js';
import type { TopicsPort } from '../topics-port.js';
import type { ConnectorOwner, ConnectorRequests, IsConnectorDeleted, Push, Save, SaveOutcome, StoredState } from './ports.js';

/*
  The state of a connector lives in the home of its id. Nothing of it is kept in memory.

    connector-state    id -> revision, epoch, serial, pushed records, text
    connector-memory   id, space, hash of the key -> key, text
*/
const STATE_TABLE = 'connector-state';
const MEMORY_TABLE = 'connector-memory';

export const CLAIM: RequestKind<ConnectorOwner, ReturnType<ConnectorRequests['claim']>> = {
  name: 'connector-claim',
  whenLeadEnds: 'ask-again',
};
export const PEEK: RequestKind<ConnectorOwner, StoredState> = { name: 'connector-peek', whenLeadEnds: 'ask-again' };
export const SAVE: RequestKind<Save, SaveOutcome> = { name: 'connector-save', whenLeadEnds: 'ask-again' };
export const PUSH: RequestKind<Push, SaveOutcome> = { name: 'connector-push', whenLeadEnds: 'unknown', failsWhenDown: true };

interface StateRow extends StoredState {
  readonly revision: number;
  readonly serial: number;
}

export interface HomeParts {
  readonly context: ShardCore;
  readonly topics: TopicsPort;
  readonly records: RecordPlaces & Pick<Records, 'withQueues'>;
  readonly relays: Pick<ShardRelays, 'forwarderIn' | 'hasRoomIn'>;
}

export function serveConnectorHomes(parts: HomeParts): void {
  const { peers, leadership } = parts.context;
  peers.serve(CLAIM, (owner, call) => {
    const before = rowOf(call.log, owner);
    const row = { ...before, epoch: before.epoch + 1, serial: 0 };
    putRow(call.log, owner.id, row);
    const memory = memoryRowsOf(call.log, owner.id).map(([, bytes]) => unpack(bytes) as [string, string]);
    answerWhenCommitted(leadership, call, { ...row, memory });
  });
  // It is only shown to operators, so it does not wait for a commit.
  peers.serve(PEEK, (owner, call) => call.answer(rowOf(call.log, owner)));
  peers.serve(SAVE, (request, call) => save(parts, request, call));
  peers.serve(PUSH, (request, call) => {
    if (!forward(parts, request, call)) return;
    const row = rowOf(call.log, request.owner);
    const pushed = request.records.reduce((sum, [, , values]) => sum + (values?.[1].length ?? 1), row.pushed);
    putRow(call.log, request.owner.id, { ...row, pushed });
    answerWhenCommitted(leadership, call, 'saved');
  });
}

export function forgetDeletedStates(log: GroupLog, isDeleted: IsConnectorDeleted): void {
  const table = log.table(STATE_TABLE);
  for (const [id, bytes] of [...table.entries()]) {
    if (!isDeleted(id, decodeRow(bytes).revision)) continue;
    table.delete(id);
    for (const [key] of memoryRowsOf(log, id)) log.table(MEMORY_TABLE).delete(key);
  }
}

function save(parts: HomeParts, request: Save, call: Call<SaveOutcome>): void {
  const { owner, epoch, serial, text } = request;
  const row = rowOf(call.log, owner);
  if (epoch !== row.epoch) {
    call.answer('fenced');
    return;
  }
  if (serial > row.serial) {
    if (!forward(parts, request, call)) return;
    putRow(call.log, owner.id, { ...row, serial, text });
    const memory = call.log.table(MEMORY_TABLE);
    for (const change of request.memory) {
      const key = `${owner.id} ${createHash('sha256').update(change[0]).digest('base64url')}`;
      if (change[1] === null) memory.delete(key);
      else memory.put(key, pack(change));
    }
  }
  answerWhenCommitted(parts.context.leadership, call, 'saved');
}

/** Puts the records into the outbox of the open entry. @returns false if it has refused the call instead. */
function forward(parts: HomeParts, request: Push, call: Call<SaveOutcome>): boolean {
  const refusal = request.records.length === 0 ? null : refusalOf(parts, request, call.log);
  if (refusal !== null) {
    call.answer(refusal);
    return false;
  }
  const mayCopy = parts.context.features.has('copied-records');
  for (const [destination, given, values] of request.records) {
    const record = mayCopy ? given : { ...given, timestampMs: undefined, isTombstone: undefined };
    parts.relays.forwarderIn(call.log).toRecords(request.owner.tenant, parts.records.withQueues(destination), record, values);
  }
  return true;
}

function refusalOf({ context, topics, records, relays }: HomeParts, request: Push, log: GroupLog): SaveOutcome | null {
  const { tenant } = request.owner;
  if (context.journal.state !== 'writable') return 'disk-full';
  if (!relays.hasRoomIn(log)) return 'busy';
  if (!topics.hasTenant(tenant)) return 'no-stream';
  if (request.records.some(([destination, { key }]) => records.placeOf(tenant, destination, key) === null)) return 'no-stream';
  // Dead letters pass, because a sink that waited here would keep holding the very records that use up the quota.
  return topics.gate.isStorageFull(tenant) && request.records.some(([{ kind }]) => kind !== 'log') ? 'over-quota' : null;
}

function rowOf(log: GroupLog, { id, revision }: ConnectorOwner): StateRow {
  const bytes = log.table(STATE_TABLE).get(id);
  return bytes === undefined ? { revision, epoch: 0, serial: 0, pushed: 0, text: null } : { ...decodeRow(bytes), revision };
}

function decodeRow(bytes: Uint8Array): StateRow {
  const [revision, epoch, serial, pushed, text] = unpack(bytes) as [number, number, number, number, string | null];
  return { revision, epoch, serial, pushed, text };
}

function putRow(log: GroupLog, id: string, { revision, epoch, serial, pushed, text }: StateRow): void {
  log.table(STATE_TABLE).put(id, pack([revision, epoch, serial, pushed, text]));
}

function memoryRowsOf(log: GroupLog, id: string): [string, Uint8Array][] {
  return [...log.table(MEMORY_TABLE).entries()].filter(([key]) => key.startsWith(`${id} `));
}
