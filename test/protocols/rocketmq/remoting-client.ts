import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { connect } from 'node:net';
import type { Frame, FrameFields, Properties, Received } from './remoting-frames.js';
import { decodeFrame, encodeFrame, propertiesText, textFields } from './remoting-frames.js';

/** The code of the answer that a request gets when its connection is lost. */
export const LOST = -1;
export const COMMIT = 8;
export const ROLLBACK = 12;
const NOTHING = Buffer.alloc(0);

export type Dial = (events: { onBytes(bytes: Buffer): void; onClose(): void }) => { send(bytes: Uint8Array): void; close(): void };

export function dialPort(port: number): Dial {
  return ({ onBytes, onClose }) => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true }).on('data', onBytes).on('close', onClose);
    socket.on('error', () => socket.destroy());
    return { send: (bytes) => void socket.write(bytes), close: () => void socket.end() };
  };
}

export interface Subscribed {
  readonly topic: string;
  readonly subString?: string;
  readonly expressionType?: string;
  readonly subVersion?: number;
}

/** Sends single requests of the remoting protocol. The first request after a lost connection opens another one. */
export class RemotingClient {
  isBinary = false;
  credentials: readonly [accessKey: string, secretKey: string] | null = null;
  /** The broker's own requests, and responses that nothing has asked for. */
  readonly heard: Frame[] = [];
  onRequest: (frame: Frame) => void = (frame) => void this.heard.push(frame);
  readonly #dial: Dial;
  readonly #waiting = new Map<number, (frame: Frame) => void>();
  #link: ReturnType<Dial> | null = null;
  #opaque = 0;

  constructor(dial: Dial) {
    this.#dial = dial;
  }

  get isConnected(): boolean {
    return this.#link !== null;
  }

  /** @param body an object is sent as JSON. */
  ask(code: number, fields: FrameFields = {}, body: Buffer | string | object = NOTHING): Promise<Frame> {
    this.tell(code, fields, body, 0);
    return new Promise((resolve) => this.#waiting.set(this.#opaque, resolve));
  }

  /** A one-way request. */
  tell(code: number, given: FrameFields, content: Buffer | string | object = NOTHING, flag = 2): void {
    const body = Buffer.isBuffer(content) ? content : Buffer.from(typeof content === 'string' ? content : JSON.stringify(content));
    const fields = textFields({ ...given, AccessKey: this.credentials?.[0] });
    if (this.credentials !== null) {
      const hmac = createHmac('sha1', this.credentials[1]);
      for (const name of Object.keys(fields).sort()) hmac.update(fields[name]);
      fields.Signature = hmac.update(body).digest('base64');
    }
    this.#opaque += 1;
    this.write(encodeFrame({ code, opaque: this.#opaque, flag, isBinary: this.isBinary, fields, body }));
  }

  respond(request: Frame, body = ''): void {
    this.write(encodeFrame({ ...request, code: 0, flag: 1, fields: {}, body: Buffer.from(body) }));
  }

  write(bytes: Uint8Array): void {
    this.#link ??= this.#open();
    this.#link.send(bytes);
  }

  close(): void {
    this.#link?.close();
    this.#link = null;
    for (const [opaque, resolve] of this.#waiting)
      resolve({ code: LOST, opaque, flag: 1, isBinary: false, remark: '', fields: {}, body: NOTHING });
    this.#waiting.clear();
  }

  putTopic(topic: string, queues = 1, more: FrameFields = {}): Promise<Frame> {
    const fields = {
      topic,
      defaultTopic: 'TBW102',
      readQueueNums: queues,
      writeQueueNums: queues,
      perm: 6,
      topicFilterType: 'SINGLE_TAG',
      order: false,
    };
    return this.ask(17, { ...fields, ...more });
  }

  send(topic: string, body: Buffer | string, properties: Properties = {}, more: FrameFields = {}, code = 310): Promise<Frame> {
    const fields = {
      a: 'producers',
      b: topic,
      c: 'TBW102',
      d: 4,
      e: 0,
      f: 0,
      g: 1_800_000_000_000,
      h: 0,
      i: propertiesText(properties),
      j: 0,
    };
    return this.ask(code, { ...fields, ...more }, body);
  }

  /** Sends the first half of a transaction. The body is also its id. */
  prepare(topic: string, body: string, group = 'producers', more: FrameFields = {}): Promise<Frame> {
    return this.send(topic, body, { TRAN_MSG: 'true', PGROUP: group, UNIQ_KEY: body }, { a: group, f: 4, ...more });
  }

  endTransaction(position: number, outcome: number, producerGroup = 'producers', more: FrameFields = {}): Promise<Frame> {
    return this.ask(37, {
      producerGroup,
      commitLogOffset: position,
      tranStateTableOffset: 0,
      commitOrRollback: outcome,
      msgId: 'any',
      ...more,
    });
  }

  /** It has its subscription with it, and waits only if `suspendTimeoutMillis` is given. */
  pull(consumerGroup: string, topic: string, queueOffset: number, more: FrameFields = {}, code = 11): Promise<Frame> {
    const sysFlag = more.suspendTimeoutMillis === undefined ? 4 : 6;
    const fields = { consumerGroup, topic, queueId: 0, queueOffset, maxMsgNums: 32, sysFlag, commitOffset: 0, suspendTimeoutMillis: 0 };
    return this.ask(code, { ...fields, subscription: '*', subVersion: 0, expressionType: 'TAG', ...more });
  }

  pop(consumerGroup: string, topic: string, more: FrameFields = {}, code = 200_050): Promise<Frame> {
    const fields = {
      consumerGroup,
      topic,
      queueId: -1,
      maxMsgNums: 32,
      invisibleTime: 60_000,
      pollTime: 20_000,
      bornTime: 2 ** 42,
      initMode: 0,
    };
    return this.ask(code, { ...fields, ...more });
  }

  /** Acknowledges a popped message, or with a time makes it invisible for that long. */
  settle(consumerGroup: string, { topic, queue, offset, properties }: Received, invisibleTime?: number): Promise<Frame> {
    const fields = { consumerGroup, topic, queueId: queue, offset, extraInfo: properties.POP_CK, invisibleTime };
    return this.ask(invisibleTime === undefined ? 200_051 : 200_053, fields);
  }

  join(clientID: string, groupName: string, ...subscriptions: readonly Subscribed[]): Promise<Frame> {
    const subscriptionDataSet = subscriptions.map((one) => ({ subString: '*', expressionType: 'TAG', subVersion: 1, ...one }));
    const kind = { consumeType: 'CONSUME_PASSIVELY', messageModel: 'CLUSTERING', consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' };
    return this.ask(34, {}, { clientID, consumerDataSet: [{ groupName, ...kind, subscriptionDataSet }], producerDataSet: [] });
  }

  announceProducer(clientID: string, groupName = 'producers'): Promise<Frame> {
    return this.ask(34, {}, { clientID, consumerDataSet: [], producerDataSet: [{ groupName }] });
  }

  lock(clientId: string, consumerGroup: string, topic: string, code = 41): Promise<Frame> {
    return this.ask(code, {}, { clientId, consumerGroup, mqSet: [{ brokerName: 'broker-a', topic, queueId: 0 }] });
  }

  #open(): ReturnType<Dial> {
    let pieces: Buffer[] = [];
    let missing = 4;
    const onBytes = (bytes: Buffer): void => {
      pieces.push(bytes);
      missing -= bytes.length;
      if (missing > 0) return;
      let rest = Buffer.concat(pieces);
      for (; rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE(); rest = rest.subarray(4 + rest.readUInt32BE())) {
        const frame = decodeFrame(rest.subarray(0, 4 + rest.readUInt32BE()));
        const resolve = (frame.flag & 1) === 1 ? this.#waiting.get(frame.opaque) : undefined;
        if (resolve !== undefined) this.#waiting.delete(frame.opaque);
        (resolve ?? this.onRequest)(frame);
      }
      pieces = [rest];
      missing = 4 + (rest.length < 4 ? 0 : rest.readUInt32BE()) - rest.length;
    };
    const link = this.#dial({ onBytes, onClose: () => this.#link === link && this.close() });
    return link;
  }
}

/** @returns the response, which must be a success. */
export async function ok(response: Promise<Frame>): Promise<Frame> {
  const frame = await response;
  assert.equal(frame.code, 0, `code ${frame.code}: ${frame.remark}`);
  return frame;
}
