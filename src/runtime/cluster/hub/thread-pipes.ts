import { randomBytes } from 'node:crypto';
import { loadNative } from '../../../native/binding.js';
import { splitAddress } from './address.js';
import { nameOf, TICKET_BYTES } from './pipe-greeting.js';
import type { PipeNotice, PipeReader, PipeReaderEvents, PipeRequest, Pipes, PipeWriter, PipeWriterEvents, RingMemory } from './ports.js';
import { createRingMemory, RingReader, RingWriter } from './ring-pipe.js';
import { SocketReader, SocketWriter } from './socket-pipe.js';

const BUSY_BYTES_PER_SECOND = 128 * 1024;
/** The connections of one thread, in both directions. Further traffic stays with the hub. */
const SOCKETS_MAX = 64;
/** Rings that have been passed to this thread, and that it has not accepted yet. */
const OFFERED_RINGS_MAX = 64;
const READ_BUFFER_BYTES = 512 * 1024;

/** Makes the pipes of one thread. The hub passes it the memory of rings, and the connections that other nodes open. */
export class ThreadPipes implements Pipes {
  readonly busyBytesPerSecond: number = BUSY_BYTES_PER_SECOND;
  readonly #post: (request: PipeRequest) => void;
  readonly #isSecure: boolean;
  readonly #native = loadNative();
  /** Both are keyed by the name of the ticket. */
  readonly #sockets = new Map<string, SocketWriter | SocketReader>();
  readonly #offeredRings = new Map<string, RingMemory>();
  #readBuffer: Uint8Array | null = null;

  constructor(post: (request: PipeRequest) => void, isSecure: boolean) {
    this.#post = post;
    this.#isSecure = isSecure;
  }

  offerRing(thread: number, events: PipeWriterEvents): PipeWriter {
    const ticket = randomBytes(TICKET_BYTES);
    const memory = createRingMemory();
    this.#post({ kind: 'ring', thread, name: nameOf(ticket), memory });
    return new RingWriter(ticket, memory, events);
  }

  acceptRing(ticket: Uint8Array, events: PipeReaderEvents): PipeReader | null {
    const memory = this.#offeredRings.get(nameOf(ticket));
    this.#offeredRings.delete(nameOf(ticket));
    return memory === undefined ? null : new RingReader(memory, events);
  }

  offerSocket(events: PipeWriterEvents): PipeWriter | null {
    if ('unavailable' in this.#native || !this.#hasRoom()) return null;
    const writer = new SocketWriter(randomBytes(TICKET_BYTES), this.#isSecure, events);
    const name = nameOf(writer.ticket);
    this.#sockets.set(name, writer);
    this.#post({ kind: 'expect', name });
    return writer;
  }

  acceptSocket(linkAddress: string, ticket: Uint8Array, events: PipeReaderEvents): PipeReader | null {
    const address = splitAddress(linkAddress);
    if (address === null || ticket.length !== TICKET_BYTES || !this.#hasRoom()) return null;
    this.#readBuffer ??= new Uint8Array(READ_BUFFER_BYTES);
    const reader = new SocketReader({ address, ticket, isSecure: this.#isSecure, readBuffer: this.#readBuffer }, events);
    this.#sockets.set(nameOf(ticket), reader);
    return reader;
  }

  onNotice(notice: PipeNotice): void {
    if (notice.kind === 'ring') {
      if (this.#offeredRings.size >= OFFERED_RINGS_MAX) this.#offeredRings.clear();
      this.#offeredRings.set(notice.name, notice.memory);
      return;
    }
    const writer = this.#sockets.get(notice.name);
    if (writer instanceof SocketWriter && !writer.isClosed) writer.adopt(notice.descriptor);
    else if (!('unavailable' in this.#native)) this.#native.closeDescriptor(notice.descriptor);
  }

  #hasRoom(): boolean {
    for (const [name, { isClosed }] of this.#sockets) if (isClosed) this.#sockets.delete(name);
    return this.#sockets.size < SOCKETS_MAX;
  }
}
