import type { GroupLog } from '../../journal/ports.js';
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

/** A message, and the log that it goes to. */
export interface ReceivedId {
  readonly log: GroupLog;
  readonly session: number;
  readonly packetId: number;
}

/** Whether the log has it, durable or not. */
export function isReceived(id: ReceivedId): boolean {
  return id.log.table(RECEIVED_TABLE).get(keyOf(id)) !== undefined;
}

/** Its record is appended in the open commit. */
export function receive(id: ReceivedId): void {
  id.log.table(RECEIVED_TABLE).put(keyOf(id), NOTHING);
}

/** It is received, and has come again. `done` when the first try is durable or lost. */
export function answerRepetition(context: ShardContext, id: ReceivedId, done: (isStored: boolean) => void): void {
  const key = keyOf(id);
  if (id.log.isSaved(RECEIVED_TABLE, key)) {
    done(true);
    return;
  }
  const repetition = { key, done };
  const answer = (): void => {
    if (context.repetitions.delete(repetition)) done(true);
  };
  context.repetitions.add(repetition);
  whenDurable(context, answer, answer); // If the first try is lost, that is known by then.
}

/** The record was lost with its commit: it is new when it comes again. */
export function forgetReceived({ repetitions }: ShardContext, id: ReceivedId): void {
  const key = keyOf(id);
  id.log.table(RECEIVED_TABLE).delete(key);
  for (const repetition of repetitions) if (repetition.key === key && repetitions.delete(repetition)) repetition.done(false);
}

function keyOf({ session, packetId }: Omit<ReceivedId, 'log'>): string {
  return `${session}.${packetId}`;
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
      const key = keyOf({ session, packetId });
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
