import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { JOINED_BYTES_MAX, JOINED_MESSAGES_MAX } from './joined-runs.js';
import { SendWindow, type WindowSizes } from './send-window.js';
import type { Allowance, View } from './view.js';

const BYTES: WindowSizes = { min: 512, first: JOINED_BYTES_MAX, max: 1024 * 1024 };
const MESSAGES: WindowSizes = { min: 4, first: 2 * JOINED_MESSAGES_MAX, max: 8192 };
/** The limits of one step, which bound a turn. */
const STEP_BYTES = 64 * 1024;
const STEP_LOOKS = 1024;

/**
 * A connection with `$latest/` subscriptions. Two windows pace it. TCP confirms bytes, but only as far as the next proxy. The client itself
 * confirms messages of QoS 1.
 */
export class Viewer {
  readonly session: Session;
  /** By filter. The first one is served next. */
  readonly views: Map<string, View> = new Map();
  /** It has more to get, and no room for that. New messages change nothing about it. */
  isBlocked = false;
  readonly #context: ShardContext;
  readonly #bytes: SendWindow;
  readonly #messages: SendWindow;

  constructor(context: ShardContext, session: Session) {
    const { roundTripMs, confirmedBytes, openBytes } = context.transport.sendProgressOf(session.slot);
    this.session = session;
    this.#context = context;
    this.#bytes = new SendWindow(BYTES, roundTripMs);
    this.#bytes.update(context.clock.monotonicMs(), confirmedBytes, openBytes);
    this.#messages = new SendWindow(MESSAGES, roundTripMs);
  }

  get hasMore(): boolean {
    for (const view of this.views.values()) if (view.hasMore) return true;
    return false;
  }

  /** Whether each tick must serve it. */
  get isWaiting(): boolean {
    return this.isBlocked || this.#bytes.open > 0 || this.#messages.open > 0;
  }

  /** Sends what the windows allow. @param isTick the windows are updated even if they have room. @returns the messages looked at. */
  serve(isTick: boolean): number {
    const { session } = this;
    const nowMs = this.#context.clock.monotonicMs();
    const bytes = this.#bytes;
    const messages = this.#messages;
    if (isTick || bytes.room < JOINED_BYTES_MAX) {
      const { openBytes, confirmedBytes } = this.#context.transport.sendProgressOf(session.slot);
      bytes.update(nowMs, confirmedBytes, openBytes);
    }
    messages.update(nowMs, session.acknowledged, this.#unacknowledged);
    this.isBlocked = false; // Otherwise the drain below would ask for another pass.
    const looks = session.isReady && bytes.isOpen && messages.isOpen ? this.#send(nowMs) : 0;
    this.isBlocked = looks === 0 && this.hasMore;
    return looks;
  }

  get #unacknowledged(): number {
    return (this.session.outbound?.inFlight ?? 0) + (this.session.queue?.length ?? 0);
  }

  #send(nowMs: number): number {
    const { views, session } = this;
    const room = Math.min(this.#bytes.room, STEP_BYTES);
    const allowance: Allowance = {
      bytes: room,
      messages: this.#messages.room,
      looks: STEP_LOOKS,
      bytesMax: this.#bytes.size,
      messagesMax: this.#messages.size,
    };
    const before = this.#unacknowledged;
    const served = [...views].filter(([, view]) => view.hasMore);
    for (const [filter, view] of served) {
      const { looks } = allowance;
      view.send(allowance, nowMs);
      // A subscription that has had its turn goes last, so that a busy one does not starve the others.
      if (allowance.looks < looks && views.size > 1 && views.delete(filter)) views.set(filter, view);
    }
    session.drain();
    this.#bytes.onSent(room - allowance.bytes, nowMs);
    this.#messages.onSent(Math.min(this.#messages.room - allowance.messages, this.#unacknowledged - before), nowMs);
    return STEP_LOOKS - allowance.looks;
  }
}
