import { unpack } from 'msgpackr';
import type { GroupLog } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { buildPublish } from '../../wire/frame/build-frame.js';
import { topicBytesOf } from '../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { delayWill } from '../delayed/delay-run.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import { awaitRows } from '../flow/patience.js';
import type { RestoredSession } from '../ports.js';
import { groupOfTopic, PUBLISH } from '../publish/publish-in-group.js';
import { spreadFrame } from '../publish/spread.js';
import { mayLeave } from './rights.js';
import { takeUp } from './set-aside.js';
import type { Will } from './will.js';

/*
  A will leaves the row of its session and enters the outbox of that row's log group in one entry. So it is published exactly once.
*/

/** Format 8 kept wills in this table of the lane groups until their log had them. Its values are the tenant and a PUBLISH of MQTT 5. */
const FORMAT_8_TABLE = 'will-under-way';
/** A CONNECT waits at most this long for the client's will. The registrar gives up on a holder after 10 s. */
const FENCE_MS_MAX = 5000;

/** The caller removes the will from the session's row in the same turn. @param home the group that has that row. */
export function publishWill(
  context: ShardContext,
  session: Session,
  will: Will,
  home: GroupLog = session.durable?.home ?? context.journal.sessionGroups[0],
): void {
  if (!mayLeave(context, session, will)) {
    context.counts[DROP.publisherDenied] += 1;
    return;
  }
  const frame = buildPublish({
    version: 5,
    topic: new TextEncoder().encode(will.topic),
    qos: will.qos,
    isRetained: will.retain,
    isDuplicate: false,
    packetId: will.qos > 0 ? 1 : 0,
    properties: will.properties,
    payload: will.payload,
  });
  context.counts[COUNT.willsPublished] += 1;
  const { outbox, journal } = context;
  if (outbox.hasRoom(home) || (journal.hasReserve && !outbox.isStalled(home))) send(context, home, session, frame);
  else {
    // The outbox cannot drain, and must not grow without limit. Those who are connected still hear of the will.
    context.counts[DROP.notStored] += 1;
    if (!isDelayedTopic(will.topic)) spreadFrame(context, session.tenant, frame);
  }
}

/** Calls `run` when the session's will is in its log. A full or slow disk does not keep the client out for long. */
export function awaitWill(context: ShardContext, key: string, run: () => void): void {
  const { wills } = context;
  if (wills.has(key)) {
    const stopWaiting = awaitRows(context, () => wills.lift(key), FENCE_MS_MAX);
    wills.after(key, stopWaiting);
  }
  wills.after(key, run);
}

/**
 * Runs at the start, when the sessions are restored and have sent their wills.
 * @returns the client identifiers that this shard holds only until their wills have arrived.
 */
export function resumeWills(context: ShardContext): RestoredSession[] {
  const { broker, journal, outbox, sessions, wills } = context;
  const keys = new Set<string>();
  for (const home of journal.sessionGroups) {
    moveFormat8Wills(context, home);
    for (const [, , key] of outbox.waiting(home, PUBLISH)) {
      if (key === null || key === '') continue;
      outbox.whenSettled(home, wills.raise(key));
      if (!sessions.has(key) && wills.has(key)) keys.add(key);
    }
  }
  for (const key of keys) wills.after(key, () => broker.directory.release(key));
  return Array.from(keys, (clientId) => ({ clientId, claimedAtMs: 0 }));
}

/** Each row goes in the entry that has its message, so a start that is killed moves the rest next time. */
function moveFormat8Wills(context: ShardContext, home: GroupLog): void {
  const table = home.table(FORMAT_8_TABLE);
  for (const [key, stored] of [...table.entries()])
    takeUp(context, 'will', key, () => {
      const [tenant, frame] = unpack(new Uint8Array(stored)) as [string, Uint8Array];
      send(context, home, { tenant, key: '', clientId: '' }, frame);
      table.delete(key);
    });
}

function send(
  context: ShardContext,
  home: GroupLog,
  { tenant, key, clientId }: Pick<Session, 'tenant' | 'key' | 'clientId'>,
  frame: Uint8Array,
): void {
  const topicBytes = topicBytesOf(frame, 0);
  const topic = Buffer.from(topicBytes).toString();
  if (isDelayedTopic(topic)) {
    delayWill(context, home, tenant, clientId, topic, frame);
    return;
  }
  const target = groupOfTopic(context, tenant, topicBytes);
  if (target !== null) context.outbox.send(home, target, PUBLISH, [tenant, frame, key], context.wills.raise(key));
}
