import type { ArrivalClock } from '../../../base/arrival-clock.js';
import type { Front, FrontKind, FrontRequests } from '../../core/peers/ports.js';
import type { Receipts } from '../clients/receipts.js';

/** A run waits so long at most for the earlier runs of its connection. With the tick that ends its wait, that is a second. */
const WAIT_US_MAX = 900_000;

/** Asks a front to answer with its mark, as soon as that is above the given one. Only the shards of a single node ask. */
const AWAIT_MARK: FrontKind<number, number> = { name: 'await-pushed-mark' };

export interface PushedMarksParts {
  readonly peers: Pick<FrontRequests, 'self' | 'askFront' | 'serveFront'>;
  readonly arrivals: ArrivalClock;
  readonly receipts: Pick<Receipts, 'oldestUs'>;
}

/*
  A run with FLAG_FOLLOWS must not be delivered before the earlier runs of its connection, which other lanes commit. Its receiver's shard
  cannot know of those, and may not even want them. The publisher's front does know: a leader pushes a run before it answers the front.

    front's mark   every run of this front with a lower stamp has been pushed or refused

  Rings are read in causal order, so a mark arrives behind the pushes that it stands for.
*/
export class PushedMarks {
  readonly #parts: PushedMarksParts;
  /** The last mark of each front, the highest stamp that waits for one, and whether it has been asked. */
  readonly #marks: number[] = [];
  readonly #wanted: number[] = [];
  readonly #isAsked: boolean[] = [];
  #overdueUs = 0;
  /** The other shards that wait for this front's mark. */
  #waiting: { readonly aboveUs: number; readonly answer: (markUs: number) => void }[] = [];

  constructor(parts: PushedMarksParts) {
    this.#parts = parts;
    parts.peers.serveFront(AWAIT_MARK, (aboveUs, answer) => this.#waiting.push({ aboveUs, answer }));
  }

  /** A run of that front waits for a mark. */
  want(front: Front, stampUs: number): void {
    while (this.#marks.length <= front) {
      this.#marks.push(0);
      this.#wanted.push(-1);
      this.#isAsked.push(false);
    }
    if (stampUs > this.#wanted[front]) this.#wanted[front] = stampUs;
  }

  /** Brings the answers of `hasPassed` up to date, and asks the fronts whose marks are too low. */
  refresh(): void {
    const { peers, arrivals } = this.#parts;
    this.#overdueUs = arrivals.next() - WAIT_US_MAX;
    for (let front = 0; front < this.#marks.length; front += 1) {
      if (this.#wanted[front] < this.#marks[front] || this.#isAsked[front]) continue;
      if (front === peers.self) this.#marks[front] = Math.max(this.#marks[front], this.#ownMark());
      else this.#ask(front);
    }
  }

  /** Whether a run that `want` was told of need not wait any longer. */
  hasPassed(front: Front, stampUs: number): boolean {
    return stampUs < this.#marks[front] || stampUs < this.#overdueUs;
  }

  /** Answers the shards that wait for this front. */
  endTurn(): void {
    if (this.#waiting.length === 0) return;
    const markUs = this.#ownMark();
    const waiting = this.#waiting;
    this.#waiting = waiting.filter(({ aboveUs }) => aboveUs >= markUs);
    for (const { aboveUs, answer } of waiting) if (aboveUs < markUs) answer(markUs);
  }

  #ask(front: Front): void {
    this.#isAsked[front] = true;
    this.#parts.peers.askFront(AWAIT_MARK, front, this.#marks[front], (markUs) => {
      this.#isAsked[front] = false;
      this.#marks[front] = markUs ?? this.#wanted[front] + 1; // The front has died.
    });
  }

  /** While a lane is stalled, the front gives up its order. Otherwise each later run would wait for a second too. */
  #ownMark(): number {
    const nowUs = this.#parts.arrivals.next();
    const { oldestUs } = this.#parts.receipts;
    return oldestUs < nowUs - WAIT_US_MAX ? nowUs : Math.min(nowUs, oldestUs);
  }
}
