import { ONE_STEP, runTask, type Task, type Turns } from '../../../base/task.js';
import type { JournalView } from '../../../journal/ports.js';

/** The longest time for which a client hears nothing because the disk has no room. */
const PATIENCE_MS = 1000;
/** A client that has waited this long without an answer has gone. */
const FORGOTTEN_MS = 60_000;

interface Host extends Turns {
  readonly nowMs: number;
  readonly journal: Pick<JournalView, 'state'>;
}

interface PatientAnswer {
  readonly sinceMs: number;
  readonly slowMsMax: number;
  readonly late: () => void;
  isLate: boolean;
}

/** On a disk without any room, the rows of tables wait until there is some. A client must not (MQTT-3.8.4-1, MQTT-3.2.0-1). */
export class Patience {
  readonly #host: Host;
  /** Oldest first. */
  readonly #answers = new Set<PatientAnswer>();

  constructor(host: Host) {
    this.#host = host;
  }

  /**
   * @param late answers the client after a second on a full disk.
   * @param slowMsMax the time after which `late` is also called on a disk that is only slow.
   * @returns a function to call when the rows are there. It returns false if that was too late.
   */
  awaitRows(late: () => void, slowMsMax: number = Number.POSITIVE_INFINITY): () => boolean {
    const answer: PatientAnswer = { sinceMs: this.#host.nowMs, slowMsMax, late, isLate: false };
    this.#answers.add(answer);
    return () => {
      this.#answers.delete(answer);
      return !answer.isLate;
    };
  }

  /** Runs a task that waits for rows, and waits for its end. After a second on a full disk, the task goes on alone. */
  *within(task: Task): Task {
    let isDone = false;
    let onDone = (): void => {
      isDone = true;
    };
    runTask(this.#host, task, ONE_STEP, () => onDone());
    if (isDone) return;
    yield (resume) => {
      const isInTime = this.awaitRows(resume);
      onDone = () => {
        if (isInTime()) resume();
      };
    };
  }

  onTick(): void {
    const { nowMs, journal } = this.#host;
    for (const answer of this.#answers) {
      const waitedMs = nowMs - answer.sinceMs;
      if (waitedMs < PATIENCE_MS) return;
      const isLate = journal.state === 'full' || waitedMs >= answer.slowMsMax;
      if (isLate || waitedMs >= FORGOTTEN_MS) this.#answers.delete(answer);
      if (!isLate) continue;
      answer.isLate = true;
      answer.late();
    }
  }
}
