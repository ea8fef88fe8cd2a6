import type { Socket } from '../ports.js';
import { type Composite, fromComposite } from './codec/composites.js';
import { DEFINITIONS } from './codec/definitions.js';
import { Encoder } from './codec/encoder.js';
import { AMQP_FRAME, encodeFrame, SASL_FRAME } from './codec/frames.js';
import type { Value } from './codec/values.js';
import type { Fault } from './errors.js';

/** Every peer takes frames of this size (§2.7.1). */
export const FRAME_BYTES_MIN = 512;
const FRAME_BYTES_MAX = 2 ** 20;
/** The frame header and the performative of a transfer are never longer. */
const TRANSFER_BYTES_MAX = 40;
/** The room of a frame that an error's description leaves for the rest. */
const ERROR_RESERVE_BYTES = 384;
const DESCRIPTION_LENGTH_MAX = 1024;

/** Writes the frames of one connection. */
export class Output {
  /** For the payload of the transfer that is being written. */
  readonly payload: Encoder = new Encoder();
  readonly #frame = new Encoder();
  readonly #socket: Socket;
  readonly #onTooLarge: () => void;
  #frameMax = FRAME_BYTES_MAX;

  /** @param onTooLarge a frame was not sent, because it is larger than the client allows. */
  constructor(socket: Socket, onTooLarge: () => void) {
    this.#socket = socket;
    this.#onTooLarge = onTooLarge;
  }

  limitFrames(bytesMax: number): void {
    this.#frameMax = Math.min(bytesMax, FRAME_BYTES_MAX);
  }

  get transferPayloadMax(): number {
    return this.#frameMax - TRANSFER_BYTES_MAX;
  }

  /** @param performative null for an empty frame. */
  send(channel: number, performative: Composite | null): void {
    this.#send(AMQP_FRAME, channel, performative);
  }

  sendSasl(body: Composite): void {
    this.#send(SASL_FRAME, 0, body);
  }

  /** Sends the frame of a transfer up to its payload, which the caller sends next. The delivery's id is also its tag. */
  sendTransfer(channel: number, handle: number, deliveryId: number, isSettled: boolean, hasMore: boolean, payloadBytes: number): void {
    const frame = this.#frame.reset();
    encodeFrame(frame, AMQP_FRAME, channel, null);
    frame.descriptor(DEFINITIONS.transfer.code);
    const at = frame.beginCompound('list');
    frame.uint(handle);
    frame.uint(deliveryId);
    frame.sized(0xa0, 4);
    frame.u32(deliveryId);
    frame.uint(0);
    frame.boolean(isSettled);
    frame.boolean(hasMore);
    frame.endCompound(at, 6);
    frame.setU32(0, frame.length + payloadBytes);
    this.#socket.send(frame.view());
  }

  /** The description is cut so that it fits into a frame. */
  error(fault: Fault): Value {
    const length = Math.min(DESCRIPTION_LENGTH_MAX, Math.floor((this.#frameMax - ERROR_RESERVE_BYTES) / 3));
    return fromComposite({
      kind: 'error',
      condition: `amqp:${fault.condition}`,
      description: fault.description.slice(0, length),
      info: this.#frameMax > 2 * FRAME_BYTES_MIN ? fault.info : undefined,
    });
  }

  #send(type: number, channel: number, performative: Composite | null): void {
    const frame = this.#frame.reset();
    encodeFrame(frame, type, channel, performative);
    if (frame.length > this.#frameMax) this.#onTooLarge();
    else this.#socket.send(frame.view());
  }
}
