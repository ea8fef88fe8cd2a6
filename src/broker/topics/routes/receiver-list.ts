import { compactList } from '../../../base/compact-list.js';
import type { Receiver } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { compileFanOuts } from './fan-outs.js';
import type { SplitPlan } from './ports.js';

/** Copies with some receivers left out, of one list and of all lists that derive from it. */
const COPIES_MAX = 8;
/** A shorter list is searched without a map. */
const INDEXED_FROM = 8;

/** The parts that few lists need. They are kept apart, because a shard may have a million lists. */
interface Extras {
  positions: Map<Session, number> | null;
  split: Omit<SplitPlan, 'latestSinceMs'> | null;
  /** The key lists the positions that are left out. */
  copies: Map<string, ReceiverList> | null;
  halves: readonly [ReceiverList, ReceiverList] | null;
  /** Shared with the lists that derive from this one. */
  readonly budget: { copies: number };
}

/** A fixed list of receivers, each of another session. Its fan-outs are compiled at their first use, and serve any number of plans. */
export class ReceiverList {
  readonly receivers: readonly Receiver<Session>[];
  /** Whether some receiver gets its own publishes otherwise than those of others, or not at all. */
  readonly hasNoLocal: boolean;
  #fanOuts: readonly FanOut[] | null = null;
  #extras: Extras | null = null;

  constructor(receivers: readonly Receiver<Session>[]) {
    this.receivers = compactList(receivers);
    this.hasNoLocal = receivers.some(({ noLocal, own }) => noLocal || own !== null);
  }

  fanOuts(context: ShardContext): readonly FanOut[] {
    this.#fanOuts ??= compileFanOuts(context, this.receivers);
    return this.#fanOuts;
  }

  split(context: ShardContext): Omit<SplitPlan, 'latestSinceMs'> {
    const extras = this.#openExtras();
    if (extras.split !== null) return extras.split;
    const clean = this.receivers.filter(isClean);
    const persistent = this.receivers.filter((receiver) => !isClean(receiver));
    extras.split = {
      persistent: compileFanOuts(context, persistent),
      clean: compileFanOuts(context, clean),
      cleanCount: clean.length,
      hasNoLocal: clean.some(({ noLocal }) => noLocal),
    };
    return extras.split;
  }

  /** Returns the session's index in `receivers`, or -1. */
  positionOf(session: Session): number {
    const { receivers } = this;
    if (receivers.length < INDEXED_FROM) {
      for (let at = 0; at < receivers.length; at += 1) if (receivers[at].subscriber === session) return at;
      return -1;
    }
    const extras = this.#openExtras();
    extras.positions ??= new Map(receivers.map(({ subscriber }, at) => [subscriber, at]));
    return extras.positions.get(session) ?? -1;
  }

  /** Returns the receivers except those at the positions, which ascend. */
  receiversWithout(positions: readonly number[]): Receiver<Session>[] {
    const rest: Receiver<Session>[] = [];
    let next = 0;
    for (let at = 0; at < this.receivers.length; at += 1) {
      if (positions[next] === at) next += 1;
      else rest.push(this.receivers[at]);
    }
    return rest;
  }

  /**
   * Like `receiversWithout`, as lists that this one owns and that all callers share. The first few sets of positions get a copy, which
   * delivers fastest. Further sets are put together from halves, quarters and so on, so that n receivers take at most n log n entries.
   */
  listsWithout(positions: readonly number[]): readonly ReceiverList[] {
    const extras = this.#openExtras();
    const key = positions.join();
    let copy = extras.copies?.get(key);
    if (copy === undefined && extras.budget.copies > 0) {
      extras.budget.copies -= 1;
      copy = this.#derive(this.receiversWithout(positions));
      extras.copies = (extras.copies ?? new Map<string, ReceiverList>()).set(key, copy);
    }
    return copy === undefined ? this.#halvesWithout(positions) : [copy];
  }

  release(): void {
    for (const fanOut of this.#fanOuts ?? []) fanOut.release();
    if (this.#extras === null) return;
    const { split, copies, halves } = this.#extras;
    if (split !== null) for (const fanOut of [...split.persistent, ...split.clean]) fanOut.release();
    for (const list of [...(copies?.values() ?? []), ...(halves ?? [])]) list.release();
  }

  #halvesWithout(positions: readonly number[]): readonly ReceiverList[] {
    const { receivers } = this;
    if (positions.length === 0) return [this];
    if (positions.length === receivers.length) return [];
    const middle = receivers.length >> 1;
    const extras = this.#openExtras();
    extras.halves ??= [this.#derive(receivers.slice(0, middle)), this.#derive(receivers.slice(middle))];
    const [first, second] = extras.halves;
    const inFirst = positions.filter((at) => at < middle);
    const inSecond = positions.slice(inFirst.length).map((at) => at - middle);
    return [...first.#halvesWithout(inFirst), ...second.#halvesWithout(inSecond)];
  }

  #derive(receivers: readonly Receiver<Session>[]): ReceiverList {
    const list = new ReceiverList(receivers);
    list.#openExtras(this.#openExtras().budget);
    return list;
  }

  #openExtras(budget?: Extras['budget']): Extras {
    this.#extras ??= { positions: null, split: null, copies: null, halves: null, budget: budget ?? { copies: COPIES_MAX } };
    return this.#extras;
  }
}

/** A session is clean if it has no position of its own in the logs. */
export function isClean({ subscriber }: Receiver<Session>): boolean {
  return subscriber.durable === null;
}
