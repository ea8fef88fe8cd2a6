import { assert } from '../../../base/assert.js';
import type { StreamIntake } from '../../../base/stream-intake.js';
import { frameLength, qosOf, topicOfFrame } from '../../../wire/frame/frame.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import { CAUSE } from '../cause.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { notePublishRefused } from '../observe/note-refusals.js';
import type { LoggedRun } from '../publish/logged-run.js';
import { faultOfFrame, isRefusable, originFor } from './frame-checks.js';
import { intakeOn } from './ports.js';
import type { RunNote } from './verdicts.js';

/**
 * Checks the run in `context.run`, and splits it into stretches of valid messages and single other ones. When the turn is spent, the
 * remaining messages go on unchecked, to wait in the line of their connection (publish/held-runs.ts).
 * @param take is called in order for each part that is not refused, with the part in `context.run`.
 */
export function splitRun(
  context: ShardContext,
  connection: TopicConnection,
  intake: StreamIntake,
  take: (note: RunNote | null) => void,
): void {
  const { run } = context;
  const { space, bytes, offset, count, version, qos } = run;
  const { session } = connection;
  assert(session !== null, 'only a connected client publishes');
  const origin = originFor(intake, session);
  const valid = origin === null ? null : { origin, fault: null, isUnchecked: false };
  if (intake.binding === null) {
    take(valid);
    return;
  }
  // Taking one part can end the connection.
  const select = (from: number, to: number, messages: number): boolean => {
    if (messages === 0 || connection.phase !== 'connected') return false;
    run.set(space, bytes, from, to - from, messages, version);
    run.connection = connection.id;
    run.session = session;
    return true;
  };
  let stretch = offset;
  let stretchCount = 0;
  let end = offset;
  for (let i = 0; i < count; i += 1) {
    const at = end;
    end += frameLength(bytes, at);
    const isUnchecked = isTurnSpent(context);
    const fault = isUnchecked ? null : faultOfFrame(context, intake, bytes.subarray(at, end), version);
    if (fault === null && !isUnchecked) {
      stretchCount += 1;
      continue;
    }
    if (select(stretch, at, stretchCount)) take(valid);
    stretch = end;
    stretchCount = 0;
    if (!select(at, end, 1)) return;
    if (fault !== null) notePublishRefused(context, connection, topicOfFrame(bytes, at), 'schemaInvalid', 1);
    if (fault === null || !isRefusable(intake, version, qos)) take({ origin, fault, isUnchecked });
    else {
      intakeOn(context).countRefused(1);
      connection.refuseRun(CAUSE.payloadInvalid);
    }
  }
  if (select(stretch, end, stretchCount)) take(valid);
}

/** Checks a message that has waited, against the stream that its topic has now. @returns false if it must be refused. */
export function checkHeldRun(context: ShardContext, run: LoggedRun, intake: StreamIntake | undefined): boolean {
  const { slab, offset, length, version, note } = run;
  const connection = run.receipt?.connection ?? null;
  assert(note !== null && run.count === 1, 'a run that waits for its check is one staged message');
  const frame = slab.bytes.subarray(offset, offset + length);
  const fault = intake === undefined ? null : faultOfFrame(context, intake, frame, version);
  run.note = { origin: note.origin, fault, isUnchecked: false };
  if (intake === undefined || fault === null) return true;
  if (connection !== null && note.isUnchecked) notePublishRefused(context, connection, topicOfFrame(frame, 0), 'schemaInvalid', 1);
  if (!isRefusable(intake, version, qosOf(frame[0]))) return true;
  intakeOn(context).countRefused(1);
  run.refusal = CAUSE.payloadInvalid;
  return false;
}
