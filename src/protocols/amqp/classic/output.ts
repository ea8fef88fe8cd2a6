import type { Message } from '../message/ports.js';
import type { Delivery } from '../model/ports.js';
import type { Socket } from '../ports.js';
import { FieldWriter } from '../wire/field-writer.js';
import { type FieldTable, longField } from '../wire/fields.js';
import { beginFrame, beginHeaderFrame, endFrame, FRAME, FRAME_END, FRAME_OVERHEAD_BYTES } from '../wire/frames.js';
import { idOf, type Method, writeMethod } from '../wire/methods.js';
import { writeWithHeaders } from '../wire/properties.js';
import { clipText } from '../wire/text.js';

/** The limit of a frame until the client has answered `connection.tune`. It leaves room for a token. */
const FIRST_FRAME_MAX = 8192;
const BATCH_BYTES = 128 * 1024;
/** A part of a body from this size on goes to the socket directly, which saves a copy. */
const DIRECT_BYTES_MIN = 16 * 1024;
const DELIVER = idOf('basic.deliver');
const ACK = idOf('basic.ack');
const NACK = idOf('basic.nack');

/** The connections of a thread share it, so that an idle one has no buffer. Whoever adds frames flushes before calling anything else. */
const BATCH = new FieldWriter(2 * BATCH_BYTES);

/** Writes the frames of one connection. */
export class Output {
  frameMax: number = FIRST_FRAME_MAX;
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  send(channel: number, method: Method): void {
    this.addMethod(channel, method);
    this.flush();
  }

  sendHeartbeat(): void {
    endFrame(BATCH, beginFrame(BATCH, FRAME.heartbeat, 0));
    this.flush();
  }

  addMethod(channel: number, method: Method): void {
    const frame = beginFrame(BATCH, FRAME.method, channel);
    writeMethod(BATCH, method);
    endFrame(BATCH, frame);
  }

  addConfirm(channel: number, sequence: number, isAck: boolean, isMultiple: boolean): void {
    const frame = beginFrame(BATCH, FRAME.method, channel);
    BATCH.writeU32(isAck ? ACK : NACK);
    BATCH.writeU64(sequence);
    // RabbitMQ's nack has the bit `requeue`, which means nothing to a publisher.
    BATCH.writeU8((isMultiple ? 1 : 0) | (isAck ? 0 : 2));
    endFrame(BATCH, frame);
    if (BATCH.position >= BATCH_BYTES) this.flush();
  }

  /** @param message that of the delivery, or a copy of it. */
  addDelivery(channel: number, consumerTag: string, deliveryTag: number, delivery: Delivery, message: Message): void {
    const frame = beginFrame(BATCH, FRAME.method, channel);
    BATCH.writeU32(DELIVER);
    BATCH.writeShortText(consumerTag);
    BATCH.writeU64(deliveryTag);
    BATCH.writeU8(delivery.isRedelivered ? 1 : 0);
    // The topic or key of a message from another protocol may be longer than a short string.
    BATCH.writeShortText(clipText(message.exchange));
    BATCH.writeShortText(clipText(message.routingKey));
    endFrame(BATCH, frame);
    this.addContent(channel, message, deliveryHeaders(delivery));
  }

  /** @param headers are added to those of the message. */
  addContent(channel: number, message: Message, headers: FieldTable | null): void {
    const { body, properties } = message;
    const header = beginHeaderFrame(BATCH, channel, body.length);
    if (headers === null) BATCH.writeBytes(properties);
    else writeWithHeaders(BATCH, properties, headers);
    endFrame(BATCH, header);

    const partBytes = this.frameMax - FRAME_OVERHEAD_BYTES;
    for (let from = 0; from < body.length; from += partBytes) {
      const to = Math.min(body.length, from + partBytes);
      BATCH.writeU8(FRAME.body);
      BATCH.writeU16(channel);
      BATCH.writeU32(to - from);
      if (to - from < DIRECT_BYTES_MIN) BATCH.writeBytes(body, from, to);
      else {
        this.flush();
        this.#socket.send(body.subarray(from, to));
      }
      BATCH.writeU8(FRAME_END);
      if (BATCH.position >= BATCH_BYTES) this.flush();
    }
    if (BATCH.position >= BATCH_BYTES) this.flush();
  }

  flush(): void {
    if (BATCH.position === 0) return;
    const bytes = BATCH.written;
    BATCH.position = 0;
    this.#socket.send(bytes);
  }
}

/** The headers by which a stream tells the offset, and a quorum queue the earlier deliveries. */
export function deliveryHeaders(delivery: Delivery): FieldTable | null {
  if (delivery.offset >= 0) return [['x-stream-offset', longField(delivery.offset)]];
  if (!delivery.isRedelivered || delivery.source.queue.type !== 'quorum') return null;
  const acquired = ['x-acquired-count', longField(Math.max(1, delivery.failures))] as const;
  return delivery.failures === 0 ? [acquired] : [acquired, ['x-delivery-count', longField(delivery.failures)]];
}
