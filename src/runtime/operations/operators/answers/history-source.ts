import type { Sampler, Subject, SubjectSample } from '../../watch/subject-history.js';
import type { AskedNode } from './answerer.js';

/** Where the history of one kind of subject comes from. `overview-answers.ts` lists the sources. */
export interface HistorySource extends Omit<Sampler, 'sample'> {
  /**
   * Called every 5 seconds. Returns the watched subjects that exist; up to 48 others may follow, the most important first.
   * A `BrokerError` leaves a gap in the charts.
   */
  sample(node: AskedNode, watched: readonly Subject[]): Promise<readonly SubjectSample[]>;
}
