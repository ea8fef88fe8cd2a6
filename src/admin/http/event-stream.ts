import type { ServerResponse } from 'node:http';
import type { NodeEvent } from '../questions/events.js';

/*
  One listener of `GET /api/v1/events`, as server-sent events (HTML Living Standard §9.2):

    id: m3k9x2-17
    event: alarm
    data: {"name":"disk-low",...}

  The broker waits for no listener. What one does not read stands in a buffer: above its mark events are left out that come in numbers, and who takes
  nothing at all is cut off.
*/

/** What waits for one listener, at most. */
export const WAITING_BYTES_MAX: number = 1024 * 1024;
const WAITING_BYTES_HIGH: number = WAITING_BYTES_MAX / 4;
/** So long something may wait, and nothing of it be taken. */
const STILL_MS_MAX = 20_000;
/** Proxies close connections on which nothing is said. */
const SILENCE_MS_MAX = 10_000;
/** Browsers connect again after that time. */
const RETRY_MS = 2000;

/** Topics of events that may be left out, by their names. */
const LEFT_OUT: Partial<Record<NodeEvent['name'], string>> = { numbers: 'numbers', client: 'clients', message: 'messages' };

export class EventStream {
  /** Why it was cut off, in words; null: it goes on. */
  fault: string | null = null;
  readonly #response: ServerResponse;
  readonly #nowMs: () => number;
  readonly #skipped: Map<string, number> = new Map();
  #movedAtMs: number;
  #saidAtMs: number;

  /** @param nowMs of a clock that never goes back. */
  constructor(response: ServerResponse, nowMs: () => number) {
    this.#response = response;
    this.#nowMs = nowMs;
    this.#movedAtMs = nowMs();
    this.#saidAtMs = this.#movedAtMs;
  }

  /** @param id from which on it hears everything; null: it has had events. */
  begin(id: string | null): void {
    this.#write(`retry: ${RETRY_MS}\n${id === null ? '' : `id: ${id}\n`}\n`);
  }

  take(event: NodeEvent): void {
    const topic = LEFT_OUT[event.name];
    if (topic !== undefined && this.#response.writableLength > WAITING_BYTES_HIGH) {
      this.#skipped.set(topic, (this.#skipped.get(topic) ?? 0) + 1);
      return;
    }
    for (const [of, count] of this.#skipped) this.#say({ ...event, name: 'skipped', data: JSON.stringify({ count, of }) });
    this.#skipped.clear();
    this.#say(event);
  }

  /** Each second or so. */
  tick(): void {
    const nowMs = this.#nowMs();
    if (this.#response.writableLength > 0 && nowMs - this.#movedAtMs > STILL_MS_MAX) this.#cutOff('the client stopped reading');
    else if (nowMs - this.#saidAtMs > SILENCE_MS_MAX) this.#write(':\n\n');
  }

  /** In order: the listener may come again. */
  end(): void {
    this.#response.end();
  }

  #say({ id, name, data }: NodeEvent): void {
    this.#write(`id: ${id}\nevent: ${name}\ndata: ${data}\n\n`);
  }

  #write(text: string): void {
    const bytes = Buffer.from(text);
    const waiting = this.#response.writableLength;
    if (this.#response.destroyed || this.#response.writableEnded) return;
    if (waiting + bytes.length > WAITING_BYTES_MAX) {
      this.#cutOff('the client reads too slowly');
      return;
    }
    const nowMs = this.#nowMs();
    if (waiting === 0) this.#movedAtMs = nowMs;
    this.#saidAtMs = nowMs;
    this.#response.write(bytes, () => {
      this.#movedAtMs = this.#nowMs();
    });
  }

  #cutOff(why: string): void {
    this.fault = why;
    this.#response.destroy();
  }
}
