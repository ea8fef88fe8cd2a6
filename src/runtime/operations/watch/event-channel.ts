import type { EventSource, NodeEvent } from '../../../admin/questions/events.js';
import { EventBudget, MESSAGE_BYTES_EACH_SECOND, MESSAGES_EACH_SECOND } from '../../../broker/topics/observe/event-budget.js';
import type { MessageTap } from '../../../broker/topics/observe/live-events.js';

/** What one channel remembers, for who comes back. */
const BYTES_MAX = 512 * 1024;
/** An event without its text. */
const EVENT_BYTES = 200;

export interface NumberedEvent extends NodeEvent {
  /** Rises over all channels. */
  readonly number: number;
}

/** Events of one kind, or messages of one filter: who listens, and the last ones. */
export class EventChannel {
  readonly source: EventSource;
  /** Null: it is not of messages. */
  readonly tap: MessageTap | null;
  /** Of messages, from all shards together. */
  readonly budget: EventBudget = new EventBudget(MESSAGES_EACH_SECOND, MESSAGE_BYTES_EACH_SECOND);
  readonly listeners: Set<(event: NodeEvent) => void> = new Set();
  /** When the last listener went, by a clock that never goes back. */
  usedAtMs: number;
  readonly #events: NumberedEvent[] = [];
  #bytes = 0;
  /** Number of the last event that is not known here any more, or was before this channel. */
  #forgotten: number;

  constructor(source: EventSource, tap: MessageTap | null, number: number, nowMs: number) {
    this.source = source;
    this.tap = tap;
    this.#forgotten = number;
    this.usedAtMs = nowMs;
  }

  add(event: NumberedEvent): void {
    this.#events.push(event);
    this.#bytes += bytesOf(event);
    while (this.#bytes > BYTES_MAX) {
      const oldest = this.#events.shift();
      if (oldest === undefined) break;
      this.#bytes -= bytesOf(oldest);
      this.#forgotten = oldest.number;
    }
    for (const tell of this.listeners) tell(event);
  }

  /** Whether everything behind this number is here still. */
  knowsSince(number: number): boolean {
    return number >= this.#forgotten;
  }

  since(number: number): readonly NumberedEvent[] {
    return this.#events.filter((event) => event.number > number);
  }
}

/** A text takes one or two bytes for each character. */
function bytesOf({ data }: NodeEvent): number {
  return EVENT_BYTES + 2 * data.length;
}
