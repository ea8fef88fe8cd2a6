import type { LimitReport } from '../../serving/shard/orders.js';
import { shareState } from './alarm-watch.js';
import type { Alarms } from './alarms.js';

/** Raises an alarm for each limit that is nearly used up. */
export class LimitAlarms {
  readonly #alarms: Alarms;
  /** The subjects of the last look. */
  #subjects: readonly string[] = [];

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Call it once a second. @param reports the last one of each shard. A shard that sleeps has an old one. */
  look(reports: readonly LimitReport[], highPercent: number, nowMs: number): void {
    const alarms = this.#alarms;
    const { uses } = reports.reduce((latest, report) => (report.atMs > latest.atMs ? report : latest), { atMs: 0, uses: [] });
    const raised = alarms.active.filter(({ name }) => name === 'limit-near').map(({ subject }) => subject);
    const gone = new Set([...this.#subjects, ...raised]);
    for (const { subject, used, max } of uses) {
      gone.delete(subject);
      alarms.look(
        'limit-near',
        subject,
        shareState((used * 100) / max, highPercent),
        () => `${subject}: ${used} of ${max} are in use`,
        nowMs,
      );
    }
    for (const subject of gone) alarms.look('limit-near', subject, 'good', () => '', nowMs);
    this.#subjects = uses.map(({ subject }) => subject);
  }
}
