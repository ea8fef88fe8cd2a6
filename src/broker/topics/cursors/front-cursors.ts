import type { Session } from '../clients/session.js';
import { EndedSessions } from './ended-sessions.js';
import { LateProgress } from './late-progress.js';
import { LeftoverCounts } from './leftover-counts.js';
import { Pulls } from './pulls.js';
import { type PushGap, startOfGaps } from './push-gap.js';
import type { BacklogSurvey } from './survey.js';

type Host = ConstructorParameters<typeof Pulls>[0] & ConstructorParameters<typeof LeftoverCounts>[0];

/** What a front keeps for the sessions that read from logs. */
export class FrontCursors {
  readonly pulls: Pulls;
  readonly lateProgress: LateProgress = new LateProgress();
  readonly leftoverCounts: LeftoverCounts;
  readonly endedSessions: EndedSessions;
  readonly survey: BacklogSurvey;
  /** The sessions that have a replay running. */
  readonly replaying: Set<Session> = new Set();
  #lastPushGap = startOfGaps();

  constructor(host: Host, survey: BacklogSurvey) {
    this.pulls = new Pulls(host);
    this.leftoverCounts = new LeftoverCounts(host);
    this.endedSessions = new EndedSessions(host.peers);
    this.survey = survey;
  }

  get lastPushGap(): PushGap {
    return this.#lastPushGap;
  }

  /** Each session applies the gap when it is next used. */
  addPushGap(gap: PushGap): void {
    this.#lastPushGap.next = gap;
    this.#lastPushGap = gap;
  }
}
