import type { ShardContext } from '../context.js';
import type { PatientAnswer } from '../waiting.js';

/** As long as a client hears nothing because the disk has no room. */
const PATIENCE_MS = 1000;
/** By then whoever waits without an answer has gone. */
const FORGOTTEN_MS = 60_000;

/**
 * Rows of tables are never lost: on a disk without any room they wait until there is some. A client must not (MQTT-3.8.4-1, MQTT-3.2.0-1), so after a second
 * `late` answers it.
 * @param slowMsMax after which `late` answers also on a disk that is only slow. Without it that one keeps everybody waiting.
 * @returns to be asked when the rows are there: false if that was too late.
 */
export function awaitRows(
  { lateAnswers, nowMs }: ShardContext,
  late: () => void,
  slowMsMax: number = Number.POSITIVE_INFINITY,
): () => boolean {
  const answer: PatientAnswer = { sinceMs: nowMs, slowMsMax, late, isLate: false };
  lateAnswers.add(answer);
  return () => {
    lateAnswers.delete(answer);
    return !answer.isLate;
  };
}

/** On every tick. */
export function answerLate({ lateAnswers, nowMs, journal }: ShardContext): void {
  for (const answer of lateAnswers) {
    const waitedMs = nowMs - answer.sinceMs;
    if (waitedMs < PATIENCE_MS) return; // The oldest come first.
    const isLate = journal.state === 'full' || waitedMs >= answer.slowMsMax;
    if (isLate || waitedMs >= FORGOTTEN_MS) lateAnswers.delete(answer);
    if (!isLate) continue;
    answer.isLate = true;
    answer.late();
  }
}
