import type { GroupId } from '../../../journal/ports.js';
import type { GroupRequests, RequestKind } from '../../core/peers/ports.js';
import { FrameMemories } from '../messages/frame-memory.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { OpenPull } from './requests.js';

/** What it needs of its shard. */
export interface PullHost {
  readonly peers: Pick<GroupRequests, 'ask' | 'forget' | 'isLedHere'>;
  later(run: () => void): void;
}

/** Sends the pulls, counts and weighings of this front's sessions, and keeps the memory for pulled frames. */
export class Pulls {
  readonly memories: FrameMemories = new FrameMemories();
  readonly #context: PullHost;
  #isAskingHere = false;

  constructor(context: PullHost) {
    this.#context = context;
  }

  /** Asks the leader of some groups. They are in `durable.pulls` until `done` is called. */
  ask<Request, Answer>(
    durable: DurableSession,
    kind: RequestKind<Request, Answer>,
    groups: readonly GroupId[],
    request: Request,
    done: (answer: Answer | null) => void,
  ): void {
    const context = this.#context;
    const [first] = groups;
    const open: OpenPull = { ticket: 0 };
    for (const group of groups) durable.beginPull(group, open);
    const send = (): void => {
      open.ticket = context.peers.ask(kind, first, request, (answer) => {
        for (const group of groups) durable.endPull(group, open);
        done(answer);
      });
    };
    const sendHere = (): void => {
      if (durable.pulls.get(first) !== open) return;
      this.#isAskingHere = true;
      send();
      this.#isAskingHere = false;
    };
    // This shard answers within the call. Pages that have nothing for the session would follow each other until the stack is full.
    if (!context.peers.isLedHere(first)) send();
    else if (this.#isAskingHere) context.later(sendHere);
    else sendHere();
  }

  /** What `ask` sends within `run` does not wait for a later turn, even if `run` is part of an answer. */
  atOnce(run: () => void): void {
    const wasAskingHere = this.#isAskingHere;
    this.#isAskingHere = false;
    run();
    this.#isAskingHere = wasAskingHere;
  }

  /** The answers that the session waits for are no longer wanted. */
  forget(durable: DurableSession): void {
    for (const { ticket } of durable.pulls.values()) this.#context.peers.forget(ticket);
    durable.endAllPulls();
  }
}
