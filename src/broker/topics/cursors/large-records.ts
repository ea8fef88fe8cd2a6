import { topicOfFrame } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { OnLoaded } from '../large/large-loads.js';
import { describeRun } from '../messages/run-view.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { onPulled } from './on-pulled.js';
import { FETCH_IN_FLIGHT, FETCH_RECORDS, type LargeRecord, type OpenPull, type Pulled } from './requests.js';

/** Loads a large record as a frame that all sessions of the shard share. @param isInFlight it is wanted even if it has expired. */
export function loadRecord(context: ShardContext, [group, sequence, order]: LargeRecord, isInFlight: boolean, done: OnLoaded): void {
  const fetch = (loaded: OnLoaded): void => {
    const onAnswer = (answer: Pulled | null): void => {
      // A group in memory gives its sequences out again under a new leader, so the time of publishing must match too.
      if (answer === null || Buffer.compare(answer.orders, bytesOf(order)) !== 0) {
        loaded(null);
        return;
      }
      const frame = answer.frames;
      const { receivedAtMs, expiresAtMs } = describeRun(frame, 1, 5, context.nowMs);
      loaded({ topic: topicOfFrame(frame, 0), frame, version: 5, receivedAtMs, expiresAtMs });
    };
    if (isInFlight) context.peers.ask(FETCH_IN_FLIGHT, group, { sequences: [sequence], takesReferences: false }, onAnswer);
    else context.peers.ask(FETCH_RECORDS, group, [sequence], onAnswer);
  };
  context.flow.largeLoads.get(`${isInFlight ? 'flight' : 'record'} ${group} ${sequence} ${order}`, group, fetch, done);
}

/** Takes an answer that has references. Their groups count as asked until each record is loaded, and taken like an answer of its own. */
export function onPulledReferences(context: ShardContext, session: Session, durable: DurableSession, pulled: Pulled): void {
  const { large = [] } = pulled;
  const { openedCount } = durable;
  const open: OpenPull = { ticket: 0 };
  for (const [group] of large) durable.beginPull(group, open);
  onPulled(context, session, pulled);
  for (const record of large) {
    const [group, sequence] = record;
    const cursor = durable.cursors.get(group);
    loadRecord(context, record, false, (message) => {
      if (!durable.endPull(group, open)) return;
      const isNext = durable.openedCount === openedCount && durable.cursors.get(group) === cursor && cursor?.fetched === sequence;
      if (message !== null && isNext) onPulled(context, session, answerOf(record, message.frame), message.receivedAtMs);
      else session.drain();
    });
  }
}

/** The answer that has only this record. */
export function answerOf([group, sequence, order, isOwn]: LargeRecord, frame: Uint8Array): Pulled {
  return {
    groups: [[group, 1, sequence + 1, false]],
    sequences: bytesOf(sequence),
    orders: bytesOf(order),
    own: isOwn ? [0] : [],
    expired: 0,
    frames: frame,
  };
}

function bytesOf(value: number): Uint8Array {
  return new Uint8Array(Float64Array.of(value).buffer);
}
