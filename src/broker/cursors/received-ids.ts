import type { GroupLog } from '../../journal/ports.js';
import { packetIdOf } from '../../wire/frame/frame.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { type Committer, whenDurable } from './turn.js';

/*
  QoS 2 publishes of sessions that outlive their connection (MQTT 5 §4.3.3): the owner of the log knows what it has.

    table `received` of the record's group: "<session>.<packet id>" -> nothing. Written in the commit of the record; gone before PUBCOMP.
*/
const RECEIVED_TABLE = 'received';
const NOTHING: Uint8Array = new Uint8Array(0);

/** The row is part of the open commit, also if it was there: what waits for it waits for the record. */
export function receive(log: GroupLog, session: number, packetId: number): void {
  log.table(RECEIVED_TABLE).put(`${session}.${packetId}`, NOTHING);
}

/** The record was lost with its commit: it is new when it comes again. */
export function forgetReceived(log: GroupLog, session: number, packetId: number): void {
  log.table(RECEIVED_TABLE).delete(`${session}.${packetId}`);
}

export function hasReceived(log: GroupLog, session: number, packetId: number): boolean {
  return log.table(RECEIVED_TABLE).get(`${session}.${packetId}`) !== undefined;
}

/** Whether a run is a QoS 2 message that its log has already. */
export function isReceived({ journal }: ShardContext, { sessionUid, target, slab, offset }: PendingRun): boolean {
  const log = sessionUid === 0 || target === null ? undefined : journal.group(target.group);
  return log !== undefined && slab !== null && hasReceived(log, sessionUid, packetIdOf(slab.bytes, offset));
}

/**
 * A QoS 2 message of a session that outlives its connection is lost or refused: its packet id means a new one then, also if an earlier connection
 * brought it. An MQTT 3 client hears no refusal: it sends again what it sent before.
 */
export function forgetRun({ journal }: ShardContext, { sessionUid, target, batch, version, slab, offset }: PendingRun): void {
  if (sessionUid === 0 || (batch === null && version !== 5)) return;
  const log = target === null ? undefined : journal.group(target.group);
  if (log !== undefined && slab !== null) forgetReceived(log, sessionUid, packetIdOf(slab.bytes, offset));
}

/** PUBREL of a client. `done` when its packet id is free for good. */
export function releaseReceived(context: ShardContext, durable: DurableSession, packetId: number, done: () => void): void {
  const owner = durable.receivedGroups.get(packetId);
  durable.receivedGroups.delete(packetId);
  const owners = owner === undefined ? context.shards : [owner];
  let open = owners.length;
  for (const to of owners) {
    const ticket = context.takeTicket();
    const question = { kind: 'release-received', ticket, session: durable.uid, packetIds: [packetId] } as const;
    context.releases.set(ticket, {
      owner: to,
      question,
      done: () => {
        open -= 1;
        if (open === 0) done();
      },
    });
    context.broker.sendQueueMessage(to, question);
  }
}

/** What it takes to forget packet ids. */
export type Releaser = Committer & {
  readonly journal: Pick<ShardContext['journal'], 'groups'>;
  readonly broker: Pick<ShardContext['broker'], 'sendQueueMessage'>;
};

export function onReleaseReceived(
  context: Releaser,
  from: ShardId,
  { ticket, session, packetIds }: Extract<QueueMessage, { kind: 'release-received' }>,
): void {
  for (const group of context.journal.groups)
    for (const packetId of packetIds) {
      const table = group.table(RECEIVED_TABLE);
      const key = `${session}.${packetId}`;
      if (table.get(key) !== undefined) table.delete(key);
    }
  // Also if it was gone: the client may have asked before, and that is not durable yet.
  whenDurable(context, () => context.broker.sendQueueMessage(from, { kind: 'received-released', ticket }));
}

export function onReceivedReleased(context: ShardContext, ticket: number): void {
  const release = context.releases.get(ticket);
  context.releases.delete(ticket);
  release?.done();
}

/** The session has ended, and with it what it owed. */
export function onForgetSession(context: ShardContext, session: number): void {
  const prefix = `${session}.`;
  for (const group of context.journal.groups) {
    const table = group.table(RECEIVED_TABLE);
    if (table.size === 0) continue;
    for (const [key] of [...table.entries()]) if (key.startsWith(prefix)) table.delete(key);
  }
}

/** PUBREL of a session that outlives its connection: PUBCOMP when the owner of the log has forgotten the packet id. */
export function onDurablePubrel(context: ShardContext, session: Session, durable: DurableSession, packetId: number): void {
  releaseReceived(context, durable, packetId, () => {
    session.received?.remove(packetId);
    session.onReceivedReleased(packetId);
  });
}
