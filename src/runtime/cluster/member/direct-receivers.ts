import { WireViolation } from '../../../wire/violation.js';
import type { PipeReader, PipeReaderEvents } from '../hub/ports.js';
import { type SendStep, STEP } from './direct-steps.js';

/** A pipe is not read while this much of it waits for the thread. */
const UNREAD_BYTES_MAX = 1024 * 1024;

export interface DirectReceiversParts {
  /** @returns null if the pipe cannot be opened. */
  accept(ticket: Uint8Array, events: PipeReaderEvents): PipeReader | null;
  readonly sendStep: SendStep;
  /** `deliver` has work. */
  onReadable(): void;
  read(packet: Uint8Array): void;
}

interface Receiver {
  readonly id: number;
  readonly packets: Uint8Array[];
  pipe: PipeReader | null;
  isStarted: boolean;
  unreadBytes: number;
  receivedPackets: number;
}

/** The pipes from the threads of one node to this thread. See direct-steps.ts. */
export class DirectReceivers {
  readonly #parts: DirectReceiversParts;
  /** The keys are routes. */
  readonly #receivers = new Map<number, Receiver>();

  constructor(parts: DirectReceiversParts) {
    this.#parts = parts;
  }

  isStarted(route: number): boolean {
    return this.#receivers.get(route)?.isStarted === true;
  }

  onOffer(route: number, id: number, ticket: Uint8Array): void {
    const { accept, sendStep } = this.#parts;
    this.drop(route);
    const receiver: Receiver = { id, packets: [], pipe: null, isStarted: false, unreadBytes: 0, receivedPackets: 0 };
    this.#receivers.set(route, receiver);
    receiver.pipe = accept(ticket, {
      onPacket: (packet) => this.#onPacket(receiver, packet),
      onLost: () => sendStep(STEP.lost, route, id),
    });
    sendStep(receiver.pipe === null ? STEP.lost : STEP.accept, route, id);
  }

  onStart(route: number, id: number): void {
    const receiver = this.#receivers.get(route);
    if (receiver?.id !== id) return;
    receiver.isStarted = true;
    this.#parts.onReadable();
  }

  /** @throws WireViolation if packets are missing. */
  onEnd(route: number, id: number, sentPackets: number): void {
    const receiver = this.#receivers.get(route);
    if (receiver?.id !== id) return;
    this.#deliver(receiver);
    this.drop(route);
    if (receiver.receivedPackets !== sentPackets) throw new WireViolation('a connection between two threads has broken');
  }

  deliver(): void {
    for (const receiver of this.#receivers.values()) this.#deliver(receiver);
  }

  drop(route: number): void {
    this.#receivers.get(route)?.pipe?.close();
    this.#receivers.delete(route);
  }

  close(): void {
    for (const route of this.#receivers.keys()) this.drop(route);
  }

  #onPacket(receiver: Receiver, packet: Uint8Array): void {
    receiver.packets.push(packet);
    receiver.receivedPackets = (receiver.receivedPackets + 1) | 0;
    receiver.unreadBytes += packet.length;
    if (receiver.unreadBytes > UNREAD_BYTES_MAX) receiver.pipe?.setReading(false);
    this.#parts.onReadable();
  }

  #deliver(receiver: Receiver): void {
    if (!receiver.isStarted || receiver.packets.length === 0) return;
    if (receiver.unreadBytes > UNREAD_BYTES_MAX) receiver.pipe?.setReading(true);
    receiver.unreadBytes = 0;
    for (const packet of receiver.packets.splice(0)) this.#parts.read(packet);
  }
}
