import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';
import type { PushRows } from '../messages/push-rows.js';
import type { Plan } from '../routes/ports.js';
import type { Tenant } from '../tenants/tenants.js';

/**
 * The way of live runs to the receivers of this shard. A run goes on to `Deliveries` at once, unless the shard has just written to many
 * sockets, the run may have overtaken an earlier one of its connection, or other runs wait already. No method changes `context.run`.
 */
export interface Gathering {
  readonly isEmpty: boolean;
  /** The serial of the run that was gathered last. See `RunView.serial`. */
  readonly serialLast: number;
  /** The time until the runtime has to call `flush`, in a turn of its own. It is infinite if none wait, or if they wait for another shard or a tick. */
  readonly dueInMs: number;
  /** Takes the run in `context.run`. */
  add(tenant: Tenant, plan: Plan): void;
  /** Takes the push rows from word `first` to word `end`, which the shard `from` has made. They must stay until `Deliveries.close`. */
  addRows(plan: Plan, rows: PushRows, first: number, end: number, from: Front): void;
  /** Whether no run with this serial or a lower one waits. */
  hasDelivered(serial: number): boolean;
  /** Returns the sequence of the first waiting run of each log group. */
  firstSequences(): ReadonlyMap<GroupId, Sequence>;
  /** Calls back when the runs that wait now have been delivered, which may be at once. */
  afterGathered(done: () => void): void;
  /** Delivers the runs that wait only for the end of a pause. */
  flush(): void;
  /** Like `flush`, if one of the runs may match these routing filters. */
  flushFor(filters: readonly string[]): void;
  /** Delivers all runs, even if earlier ones of their connections are missing. */
  flushAll(): void;
  beginTurn(): void;
  /** It may deliver runs, so it comes before the sessions are saved. */
  endTurn(): void;
  /** Call it when the transport has written the output of a turn. Without it, the time of the writes is estimated. */
  onWritten(): void;
  onTick(): void;
}
