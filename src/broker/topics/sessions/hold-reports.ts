import { runTask, type Task } from '../../../base/task.js';
import type { GroupId } from '../../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { pagesOf } from '../filters/watch-round.js';
import { CLAIM, FOLLOW, REPORT, SAVE } from '../homes/requests.js';
import type { Holding } from './holding.js';

const REPORT_STEP = 1024;

interface Report {
  readonly number: number;
  readonly hasKeptMemory: boolean;
}

/**
 * Tells the new leaders of homes which sessions this front holds, a few in each turn. A home refuses requests for a session that it does
 * not know, so a session with a request is reported ahead of the others.
 */
export class HoldReports {
  /** The number of the latest report. A session that is granted after its beginning need not be in it. */
  latest = 0;
  readonly #context: ShardContext;
  readonly #holdings: ReadonlyMap<string, Holding<Session>>;
  /** The unfinished report for each home. */
  readonly #open = new Map<GroupId, Report>();

  constructor(context: ShardContext, holdings: ReadonlyMap<string, Holding<Session>>) {
    this.#context = context;
    this.#holdings = holdings;
    context.peers.onNewLeader({
      before: (groups, hasKeptMemory) => this.#begin(groups, hasKeptMemory),
      after: () => runTask(context, this.#reportAll(this.latest)),
    });
  }

  /** Must be called before any request about the session is sent to its home. */
  beforeRequest(holding: Holding<Session> | undefined): void {
    if (this.#open.size > 0 && holding !== undefined) this.#send([holding]);
  }

  #begin(groups: readonly GroupId[], hasKeptMemory: boolean): void {
    const { peers, broker } = this.#context;
    this.latest += 1;
    const report: Report = { number: this.latest, hasKeptMemory };
    for (const home of broker.filters.groupsOnDisk) if (groups.includes(home)) this.#open.set(home, report);
    const repeated = [...peers.unanswered(SAVE).flat(), ...peers.unanswered(FOLLOW), ...peers.unanswered(CLAIM)];
    this.#send(repeated.flatMap(({ key }) => this.#holdings.get(key) ?? []));
  }

  *#reportAll(number: number): Task {
    const holdings = [...this.#holdings.values()];
    for (let from = 0; from < holdings.length; from += REPORT_STEP) {
      if (from > 0) yield;
      this.#send(holdings.slice(from, from + REPORT_STEP).filter((holding) => this.#holdings.get(holding.key) === holding));
    }
    for (const [home, report] of this.#open) {
      // A home whose leader was replaced again has a later report, which ends by itself.
      if (report.number !== number) continue;
      this.#open.delete(home);
      this.#context.peers.tell(REPORT, home, []);
    }
  }

  #send(candidates: readonly Holding<Session>[]): void {
    for (const [home, holdings] of Map.groupBy(new Set(candidates), ({ home }) => home)) {
      const report = this.#open.get(home);
      if (report === undefined) continue;
      const due = holdings.filter(({ reportNumber }) => reportNumber < report.number);
      for (const holding of due) holding.reportNumber = report.number;
      // The same leader may have stored a row whose confirmation was lost with the link.
      const holds = due.map(({ key, epoch, wasStored, hasRows }) => ({
        key,
        epoch,
        wasStored: report.hasKeptMemory ? hasRows : wasStored,
      }));
      if (holds.length > 0) for (const page of pagesOf(holds, ({ key }) => key)) this.#context.peers.tell(REPORT, home, page);
    }
  }
}
