import type { Front, FrontKind, FrontRequests } from '../../core/peers/ports.js';
import type { OtherShards, Usage } from '../retained/retained-usage.js';

/** A tenant of null stands for all tenants together. */
type Report = readonly (readonly [tenant: string | null, messages: number, bytes: number])[];
type UsageKind = FrontKind<readonly [lane: Front, report: Report], never>;

export const RETAINED_USAGE: UsageKind = { name: 'retained-usage' };
export const DELAYED_USAGE: UsageKind = { name: 'delayed-usage' };

/** Without a change of the counts, the report is checked this often for tenants that have got a limit. */
const CHECK_TICKS = 50;

/**
 * Counts the retained or delayed messages of a cluster's lanes together, as `NodeUsage` does for the shards of a node. Lanes share no
 * memory, so each sends its counts to all shards after a tick in which they changed. The price is that lanes can go beyond a limit by what
 * the others have taken since their last report. The last report of a lane counts while it has no leader.
 */
export class ClusterUsage implements OtherShards {
  readonly #fronts: FrontRequests;
  readonly #kind: UsageKind;
  readonly #hasLimit: (tenant: string) => boolean;
  readonly #own = new Map<string | null, Usage>();
  readonly #byLane = new Map<Front, Report>();
  /** The sums of `#byLane`. */
  readonly #others = new Map<string | null, Usage>();
  /** Null at first, so the first report of a leader replaces that of its predecessor even if it is empty. */
  #sent: Report | null = null;
  /** The shards that may have missed the last report. */
  readonly #uninformed = new Set<Front>();
  #ticksUntilReport = 0;

  /** @param hasLimit selects the tenants that are reported. */
  constructor(fronts: FrontRequests, kind: UsageKind, hasLimit: (tenant: string) => boolean = () => false) {
    this.#fronts = fronts;
    this.#kind = kind;
    this.#hasLimit = hasLimit;
    fronts.serveFront(kind, ([lane, report]) => {
      this.#add(this.#byLane.get(lane) ?? [], -1);
      this.#add(report, 1);
      this.#byLane.set(lane, report);
    });
    fronts.onFrontLost((front) => {
      if (this.#sent !== null) this.#uninformed.add(front);
      this.#ticksUntilReport = 0;
    });
  }

  /** It keeps the object, which the caller may go on changing before its next call. */
  report(tenant: string | null, usage: Usage): void {
    if (usage.messages === 0) this.#own.delete(tenant);
    else this.#own.set(tenant, usage);
    this.#ticksUntilReport = 0;
  }

  messagesOf(tenant: string | null): number {
    return this.#others.get(tenant)?.messages ?? 0;
  }

  bytesOf(tenant: string | null): number {
    return this.#others.get(tenant)?.bytes ?? 0;
  }

  /** Only the leader of a lane calls it. */
  onTick(): void {
    this.#ticksUntilReport -= 1;
    if (this.#ticksUntilReport > 0) return;
    this.#ticksUntilReport = CHECK_TICKS;
    const fronts = this.#fronts;
    const limited = [...this.#own].filter(([tenant]) => tenant === null || this.#hasLimit(tenant));
    const report: Report = limited.map(([tenant, { messages, bytes }]) => [tenant, messages, bytes]);
    const receivers = JSON.stringify(report) === JSON.stringify(this.#sent) ? [...this.#uninformed] : fronts.fronts;
    this.#uninformed.clear();
    this.#sent = report;
    for (const front of receivers) if (front !== fronts.self) fronts.askFront(this.#kind, front, [fronts.self, report]);
  }

  #add(report: Report, sign: 1 | -1): void {
    for (const [tenant, messages, bytes] of report) {
      const sum = this.#others.get(tenant) ?? { messages: 0, bytes: 0 };
      sum.messages += sign * messages;
      sum.bytes += sign * bytes;
      if (sum.messages === 0) this.#others.delete(tenant);
      else this.#others.set(tenant, sum);
    }
  }
}
