import { pack, unpack } from 'msgpackr';
import type { Clock } from '../../../base/clock.js';
import type { GroupId, GroupLog, Journal } from '../../../journal/ports.js';
import { isBusy } from '../../../storage/ports.js';
import type { Leads } from '../leadership/ports.js';
import type { Call } from '../peers/ports.js';
import type { Delivery, Receipt } from './delivery.js';
import type { OutboxReceiver } from './ports.js';

/*
  The target's side of the outbox. The row commits in the entry that has the effects of the messages:

    inbox    source group -> series, number of the last message that was applied
*/
const TABLE = 'inbox';
/** A delivery may hold the shard for about so long. The source sends the rest again. */
const DELIVERY_MS_MAX = 5;
/** A source hears after so long that the note cannot be committed, because the disk is full. */
const FULL_DISK_WAIT_MS = 1000;
const STALLED: Receipt = { applied: 0, isStalled: true };

type Row = readonly [series: number, applied: number];

export interface InboxParts {
  readonly leads: Leads;
  readonly clock: Clock;
  readonly journal: Pick<Journal, 'state'>;
  /** A stored message made its receiver throw. It is skipped, because every new shard would end at it too. */
  readonly onUnreadable: (source: GroupId, error: unknown) => void;
}

/** Applies deliveries to the groups that this shard leads. */
export class Inbox {
  readonly receivers: Map<string, OutboxReceiver<unknown>> = new Map();
  readonly #parts: InboxParts;
  /** Deliveries that wait for their commit, and since when. */
  readonly #committing = new Map<Call<Receipt>, number>();

  constructor(parts: InboxParts) {
    this.#parts = parts;
  }

  /** Applies the messages that the group has not seen, and answers when that is committed. */
  take({ source, series, first, messages }: Delivery, call: Call<Receipt>): void {
    const { clock, leads, journal } = this.#parts;
    const { log } = call;
    const key = String(source);
    const stored = log.table(TABLE).get(key);
    const row = stored === undefined ? null : (unpack(stored) as Row);
    const before = Math.max(row?.[0] === series ? row[1] : 0, first - 1);
    const startMs = clock.monotonicMs();
    let applied = before;
    let verdict: boolean | 'soon' = true;
    while (verdict === true && applied + 1 < first + messages.length) {
      verdict = this.#apply(messages[applied + 1 - first], log, source);
      if (verdict === true) applied += 1;
      if (clock.monotonicMs() > startMs + DELIVERY_MS_MAX) break;
    }
    const receipt: Receipt = { applied, isStalled: verdict === false };
    if (applied > before) log.table(TABLE).put(key, pack([series, applied] satisfies Row));
    if (log.isSaved(TABLE, key)) call.answer(receipt);
    else if (applied === before && journal.state !== 'writable') call.answer(STALLED);
    else {
      this.#committing.set(call, startMs);
      // After a loss the call is closed, and the next lead gets the delivery again.
      const answer = (): void => this.#answer(call, receipt);
      leads.whenCommitted(log, answer, answer);
    }
  }

  onTick(): void {
    const { clock, journal } = this.#parts;
    if (journal.state === 'writable') return;
    for (const [call, sinceMs] of this.#committing) if (clock.monotonicMs() >= sinceMs + FULL_DISK_WAIT_MS) this.#answer(call, STALLED);
  }

  #answer(call: Call<Receipt>, receipt: Receipt): void {
    this.#committing.delete(call);
    call.answer(receipt);
  }

  #apply(packed: Uint8Array, log: GroupLog, source: GroupId): boolean | 'soon' {
    try {
      const [name, message] = unpack(packed) as [string, unknown];
      const receive = this.receivers.get(name);
      if (receive === undefined) throw new Error(`this version does not know messages of the kind "${name}"`);
      return receive(message, log, source);
    } catch (error) {
      if (isBusy(error)) return 'soon';
      this.#parts.onUnreadable(source, error);
      return true;
    }
  }
}
