import type { Delivery } from '../model/ports.js';
import type { Socket } from '../ports.js';
import type { Composite } from './codec/composites.js';
import type { Output } from './output.js';

/** RabbitMQ's. It is close to the end of the serial numbers, so a client that cannot count past that end fails at once. */
export const FIRST_TRANSFER_ID = 0xffff_fffc;

/** A link on which the broker sends. */
export interface Sender {
  readonly handle: number;
  /** Its messages that wait for the session's window. */
  waiting: number;
}

export interface Unsettled {
  readonly sender: Sender;
  readonly delivery: Delivery;
}

interface Transfer {
  readonly sender: Sender;
  readonly isSettled: boolean;
  /** Null: its settlement does not matter. */
  readonly delivery: Delivery | null;
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  sentBytes: number;
  /** It is given when the first frame is sent. */
  deliveryId: number;
}

/** The messages that one session sends: their frames, the client's window (§2.5.6), and the unsettled deliveries. */
export class Transfers {
  /** By delivery id. */
  readonly unsettled: Map<number, Unsettled> = new Map();
  readonly #socket: Socket;
  readonly #output: Output;
  readonly #channel: number;
  #nextTransferId = FIRST_TRANSFER_ID;
  #nextDeliveryId = 0;
  /** The frames that the client still takes. Invariant: it is 0, or too small for the first of them, while transfers wait. */
  #window: number;
  /** Their bytes are copies, and reserved with the socket. */
  #waiting: Transfer[] = [];

  constructor(socket: Socket, output: Output, channel: number, window: number) {
    this.#socket = socket;
    this.#output = output;
    this.#channel = channel;
    this.#window = window;
  }

  get nextTransferId(): number {
    return this.#nextTransferId;
  }

  get isBlocked(): boolean {
    return this.#waiting.length > 0;
  }

  /** Sends a message, or keeps a copy until the window opens. @returns false if the shard has no room for the copy. */
  send(sender: Sender, parts: readonly Uint8Array[], bytes: number, isSettled: boolean, delivery: Delivery | null): boolean {
    if (!this.isBlocked && Math.ceil(bytes / this.#output.transferPayloadMax) <= this.#window) {
      this.#write({ sender, isSettled, delivery, parts, bytes, sentBytes: 0, deliveryId: 0 });
      return true;
    }
    if (!this.#socket.reserve(bytes)) return false;
    sender.waiting += 1;
    this.#waiting.push({ sender, isSettled, delivery, parts: [Buffer.concat(parts)], bytes, sentBytes: 0, deliveryId: 0 });
    this.#writeWaiting();
    return true;
  }

  /** @returns whether a waiting message was sent. */
  onFlow(flow: Composite<'flow'>): boolean {
    const inFlight = (this.#nextTransferId - (flow.nextIncomingId ?? FIRST_TRANSFER_ID)) | 0;
    this.#window = Math.max(0, flow.incomingWindow - Math.max(0, inFlight));
    return this.#writeWaiting();
  }

  /** Removes the deliveries of a range of ids, which may wrap around. @returns the steps that it took. */
  take(first: number, last: number, each: (unsettled: Unsettled) => void): number {
    const { unsettled } = this;
    const span = (last - first) >>> 0;
    const steps = Math.min(span + 1, unsettled.size);
    const ids = span < unsettled.size ? Array.from({ length: span + 1 }, (_, i) => (first + i) >>> 0) : unsettled.keys();
    for (const id of ids) {
      const found = (id - first) >>> 0 <= span ? unsettled.get(id) : undefined;
      if (found === undefined) continue;
      unsettled.delete(id);
      each(found);
    }
    return steps;
  }

  /** Forgets the messages of one link, or of all. */
  forget(sender: Sender | null): void {
    const isGone = (transfer: { readonly sender: Sender }): boolean => sender === null || transfer.sender === sender;
    for (const [id, unsettled] of this.unsettled) if (isGone(unsettled)) this.unsettled.delete(id);
    for (const transfer of this.#waiting) if (isGone(transfer)) this.#socket.unreserve(transfer.bytes);
    this.#waiting = this.#waiting.filter((transfer) => !isGone(transfer));
  }

  #writeWaiting(): boolean {
    let written = 0;
    while (written < this.#waiting.length && this.#write(this.#waiting[written])) {
      const { sender, bytes } = this.#waiting[written];
      sender.waiting -= 1;
      this.#socket.unreserve(bytes);
      written += 1;
    }
    if (written > 0) this.#waiting.splice(0, written);
    return written > 0;
  }

  /** @returns whether the whole message is sent. */
  #write(transfer: Transfer): boolean {
    const { sender, delivery, bytes } = transfer;
    while (transfer.sentBytes < bytes && this.#window > 0) {
      const from = transfer.sentBytes;
      if (from === 0) {
        transfer.deliveryId = this.#nextDeliveryId;
        this.#nextDeliveryId = (this.#nextDeliveryId + 1) >>> 0;
        if (delivery !== null) this.unsettled.set(transfer.deliveryId, { sender, delivery });
      }
      const to = Math.min(bytes, from + this.#output.transferPayloadMax);
      this.#output.sendTransfer(this.#channel, sender.handle, transfer.deliveryId, transfer.isSettled, to < bytes, to - from);
      let at = 0;
      for (const part of transfer.parts) {
        const start = Math.max(0, from - at);
        const end = Math.min(part.length, to - at);
        if (end > start) this.#socket.send(end - start === part.length ? part : part.subarray(start, end));
        at += part.length;
      }
      transfer.sentBytes = to;
      this.#window -= 1;
      this.#nextTransferId = (this.#nextTransferId + 1) >>> 0;
    }
    return transfer.sentBytes === bytes;
  }
}

/** The credit that a sender has after a receiver's flow (§2.6.7). Messages that are in flight count against it. */
export function creditAfter(flow: Composite<'flow'>, deliveryCount: number): number {
  const inFlight = (deliveryCount - (flow.deliveryCount ?? 0)) | 0;
  return Math.max(0, (flow.linkCredit ?? 0) - Math.max(0, inFlight));
}
