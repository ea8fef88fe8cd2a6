import { FieldWriter } from '../../../src/protocols/amqp/wire/field-writer.js';
import { STAMP } from '../confirmed/plan.js';
import type { TimedRun } from '../confirmed/timed-run.js';
import { type AmqpLink, FRAME, FRAME_OVERHEAD, METHOD, methodFrame, writeFrame, writeTexts } from './amqp-link.js';
import type { AmqpPlan } from './amqp-plan.js';

const BASIC_CLASS = 60;
const HAS_DELIVERY_MODE = 0x1000;
const ANSWERED = -1;

export async function declareQueue(link: AmqpLink, name: string, type: string, isExclusive: boolean): Promise<void> {
  await link.ask(METHOD.declareQueue, (writer) => {
    writer.writeU16(0);
    writer.writeShortText(name);
    writer.writeU8(isExclusive ? 0b100 : 0b10);
    writeTexts(writer, { 'x-queue-type': type });
  });
}

export async function deleteQueue(link: AmqpLink, name: string): Promise<void> {
  await link.ask(METHOD.deleteQueue, (writer) => {
    writer.writeU16(0);
    writer.writeShortText(name);
    writer.writeU8(0);
  });
}

/** Publishes to one queue with confirms. The frames of a message are built once, and copied. */
export class Producer {
  readonly #link: AmqpLink;
  readonly #run: TimedRun<AmqpPlan>;
  readonly #number: number;
  readonly #frames: Buffer;
  readonly #stampAt: number;
  /** When each unconfirmed message was due, by its sequence number modulo the window. */
  readonly #dueUs: Float64Array;
  #next = 0;
  /** All messages before this one are answered. */
  #oldest = 0;

  static async open(link: AmqpLink, run: TimedRun<AmqpPlan>, number: number, queue: string): Promise<Producer> {
    await link.ask(METHOD.selectConfirms, (writer) => writer.writeU8(0));
    return new Producer(link, run, number, queue);
  }

  private constructor(link: AmqpLink, run: TimedRun<AmqpPlan>, number: number, queue: string) {
    const { size, transient, window } = run.plan;
    const writer = new FieldWriter();
    writeFrame(writer, FRAME.method, 1, () => {
      writer.writeU32(METHOD.publish);
      writer.writeU16(0);
      writer.writeShortText('');
      writer.writeShortText(queue);
      writer.writeU8(0);
    });
    writeFrame(writer, FRAME.header, 1, () => {
      writer.writeU16(BASIC_CLASS);
      writer.writeU16(0);
      writer.writeU64(size);
      writer.writeU16(HAS_DELIVERY_MODE);
      writer.writeU8(transient ? 1 : 2);
    });
    this.#stampAt = writer.position + FRAME_OVERHEAD - 1;
    const bodyMax = link.frameMax - FRAME_OVERHEAD;
    for (let at = 0; at < size; at += bodyMax)
      writeFrame(writer, FRAME.body, 1, () => writer.writeBytes(Buffer.alloc(Math.min(bodyMax, size - at), 'x')));
    this.#frames = writer.written;
    this.#frames.writeUInt32BE(run.id, this.#stampAt + STAMP.run);
    this.#frames.writeUInt32BE(number, this.#stampAt + STAMP.producer);
    this.#link = link;
    this.#run = run;
    this.#number = number;
    this.#dueUs = new Float64Array(window);
    link.onFrame = (type, bytes, from) => {
      if (type === FRAME.method) this.#onAnswer(bytes, from);
    };
  }

  start(): void {
    this.#link.onReadEnd = () => this.pump();
    this.pump();
  }

  /** Sends what is due and fits into the window. */
  pump(): void {
    const { plan, tally } = this.#run;
    const { window } = plan;
    const nowUs = this.#run.nowUs();
    const count = Math.min(this.#run.dueCount(this.#number, nowUs), this.#oldest + window) - this.#next;
    if (count <= 0) return;
    const { length } = this.#frames;
    const bytes = Buffer.allocUnsafe(count * length).fill(this.#frames);
    for (let at = this.#stampAt; at < bytes.length; at += length) {
      const dueUs = this.#run.dueUsOf(this.#number, this.#next, nowUs);
      bytes.writeUInt32BE(this.#next, at + STAMP.sequence);
      bytes.writeUInt32BE(dueUs, at + STAMP.dueUs);
      this.#dueUs[this.#next % window] = dueUs;
      this.#next += 1;
    }
    tally.sent += count;
    this.#link.send(bytes);
  }

  #onAnswer(bytes: Buffer, from: number): void {
    const method = bytes.readUInt32BE(from);
    if (method !== METHOD.ack && method !== METHOD.nack) return;
    const run = this.#run;
    const { tally } = run;
    const { window } = run.plan;
    const nowUs = run.nowUs();
    const last = bytes.readUInt32BE(from + 8) - 1;
    const isMultiple = (bytes[from + 12] & 1) === 1;
    for (let sequence = isMultiple ? this.#oldest : last; sequence <= last; sequence += 1) {
      const dueUs = this.#dueUs[sequence % window];
      if (dueUs === ANSWERED) continue;
      this.#dueUs[sequence % window] = ANSWERED;
      if (method === METHOD.nack) tally.nacked += 1;
      else tally.confirmed += 1;
      if (method === METHOD.nack || !run.isMeasured(dueUs, nowUs)) continue;
      tally.windowConfirmed += 1;
      tally.confirm.record(Math.floor(nowUs - dueUs), 1);
    }
    while (this.#oldest < this.#next && this.#dueUs[this.#oldest % window] === ANSWERED) this.#oldest += 1;
  }
}

/** Consumes one queue, and acknowledges the deliveries of each read together. */
export async function startConsumer(link: AmqpLink, run: TimedRun<AmqpPlan>, queue: string): Promise<void> {
  const { plan } = run;
  /** The next sequence number of each producer. Several consumers of a queue each see a part of them. */
  const next = new Float64Array(plan.producers);
  let deliveries = 0;
  let acknowledged = 0;
  let missingBytes = 0;
  let isFirstFrame = false;
  link.onFrame = (type, bytes, from, to) => {
    if (type === FRAME.header) missingBytes = bytes.readUInt32BE(from + 8);
    else if (type === FRAME.body) missingBytes -= to - from;
    else return;
    if (type === FRAME.body ? isFirstFrame : missingBytes === 0) run.countArrival(next, bytes, from, to);
    isFirstFrame = type === FRAME.header;
    if (missingBytes === 0) deliveries += 1;
  };
  link.onReadEnd = () => {
    if (deliveries === acknowledged) return;
    acknowledged = deliveries;
    link.send(
      methodFrame(METHOD.ack, (writer) => {
        writer.writeU64(deliveries);
        writer.writeU8(1);
      }),
    );
  };
  await link.ask(METHOD.qos, (writer) => {
    writer.writeU32(0);
    writer.writeU16(plan.prefetch);
    writer.writeU8(0);
  });
  await link.ask(METHOD.consume, (writer) => {
    writer.writeU16(0);
    writer.writeShortText(queue);
    writer.writeShortText('bench');
    writer.writeU8(0);
    writeTexts(writer, {});
  });
}
