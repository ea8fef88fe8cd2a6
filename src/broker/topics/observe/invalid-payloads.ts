import type { StreamId } from '../../../journal/ports.js';

const STREAMS_MAX = 256;
const SAMPLES_MAX = 5;
const SAMPLE_BYTES = 512;

export interface InvalidPayload {
  readonly atMs: number;
  readonly reason: string;
  /** The start of the payload, which has `bytes` in all. */
  readonly sample: Uint8Array;
  readonly bytes: number;
}

/** The last payloads of each stream that did not match its schema on this shard. A refused or counted one is kept nowhere else. */
export class InvalidPayloads {
  /** Oldest first, both the streams and their payloads. */
  readonly #byStream = new Map<StreamId, InvalidPayload[]>();

  note(stream: StreamId, payload: Uint8Array, reason: string, atMs: number): void {
    if (this.#byStream.size >= STREAMS_MAX && !this.#byStream.has(stream))
      this.#byStream.delete(this.#byStream.keys().next().value ?? stream);
    const known = this.#byStream.getOrInsertComputed(stream, () => []);
    if (known.length === SAMPLES_MAX) {
      if (known[0].atMs === atMs) return; // A flood costs a few copies in each turn.
      known.shift();
    }
    known.push({ atMs, reason, sample: new Uint8Array(payload.subarray(0, SAMPLE_BYTES)), bytes: payload.length });
  }

  of(stream: StreamId): readonly InvalidPayload[] {
    return this.#byStream.get(stream) ?? [];
  }
}

interface Site {
  readonly observers: { readonly invalidPayloads: InvalidPayloads };
}

function listInvalid({ observers }: Site, { stream }: { readonly stream: StreamId }): readonly InvalidPayload[] {
  return observers.invalidPayloads.of(stream);
}

export const INVALID_PAYLOAD_QUERIES = [{ name: 'invalid-payloads', on: 'all', isRepeatable: true, run: listInvalid }] as const;
