/** One CONNECT of a client, as lines see it. */
export class Attempt {
  /**
   * Since when the client has tried to get in, on a clock that never goes back. A client that was told to try later and does is ahead of all that came after its
   * first try.
   */
  sinceMs = 0;
  /** Called once, when the client has gone. Set by the queue that the attempt is in. */
  onOver: () => void = () => {};
  /** Asked when the attempt's turn has come. True if logins of its account have failed meanwhile, so that it must not be checked now. */
  isThrottled: () => boolean = () => false;
  /** It waits for its turn however long the queue is. Its shard limits the number of such attempts, and ends each in time. */
  readonly isHeld: boolean;
  #isOver = false;

  constructor(isHeld = false) {
    this.isHeld = isHeld;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The client has gone, or has its answer already. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.onOver();
  }
}

/** The client that something is done for. */
export interface Asker {
  /** Address of the client; empty: the question is our own. */
  readonly address: string;
  /** None: it comes for the first time, and waits for as long as it takes. */
  readonly attempt?: Attempt | undefined;
}
