import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { acknowledgement, frame, u16 } from '../transport/mqtt-bytes.js';

/* MQTT 3.1.1 subscribers that are cheap enough to have thousands of them in one process. */

const CONNACK_AND_SUBACK_BYTES = 9;

export interface Subscription {
  readonly clientId: string;
  readonly filter: string;
  readonly qos: 0 | 1;
  readonly isPersistent: boolean;
}

function text(value: string): Buffer {
  return Buffer.concat([u16(value.length), Buffer.from(value)]);
}

async function open(context: TestContext, url: string, { clientId, isPersistent }: Subscription): Promise<Socket> {
  const { protocol, hostname: host, port } = new URL(url);
  const socket = protocol === 'mqtts:' ? connectTls({ host, port: Number(port), rejectUnauthorized: false }) : connect(Number(port), host);
  context.after(() => socket.destroy());
  socket.on('error', () => socket.destroy());
  socket.write(frame(0x10, text('MQTT'), Buffer.from([4, isPersistent ? 0 : 2, 0, 0]), text(clientId)));
  return socket;
}

/** Resolves when the subscription is made. From then on the socket is not read. */
export async function stalledSubscriber(context: TestContext, url: string, subscription: Subscription): Promise<Socket> {
  const socket = await open(context, url, subscription);
  socket.write(frame(0x82, u16(1), text(subscription.filter), Buffer.from([subscription.qos])));
  let answers = Buffer.alloc(0);
  await new Promise<void>((resolve) => {
    const take = (bytes: Buffer): void => {
      answers = Buffer.concat([answers, bytes]);
      if (answers.length < CONNACK_AND_SUBACK_BYTES) return;
      socket.pause().off('data', take);
      resolve();
    };
    socket.on('data', take).once('close', () => resolve());
  });
  if (answers[3] !== 0) throw new Error(`${subscription.clientId} was refused with code ${answers[3]}`);
  return socket;
}

/** Reads and acknowledges everything, and notes the number with which each payload begins. */
export class Reader {
  readonly numbers: Set<number> = new Set();
  #rest: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    socket.on('data', (bytes: Buffer) => {
      const acknowledgements = this.#take(bytes);
      if (acknowledgements.length > 0) socket.write(Buffer.concat(acknowledgements));
    });
    socket.resume();
  }

  /** Comes back to a persistent session. */
  static async resume(context: TestContext, url: string, subscription: Subscription): Promise<Reader> {
    return new Reader(await open(context, url, subscription));
  }

  #take(bytes: Buffer): Buffer[] {
    const acknowledgements: Buffer[] = [];
    let rest = Buffer.concat([this.#rest, bytes]);
    for (;;) {
      let body = 1;
      let length = 0;
      for (let isMore = true; isMore; body += 1) {
        length += (rest[body] & 0x7f) << (7 * (body - 1));
        isMore = rest[body] >= 0x80;
      }
      if (body + length > rest.length) break;
      if (rest[0] >> 4 === 3) {
        const behindTopic = body + 2 + rest.readUInt16BE(body);
        const hasId = (rest[0] & 0x06) !== 0;
        if (hasId) acknowledgements.push(acknowledgement(0x40, rest.readUInt16BE(behindTopic)));
        this.numbers.add(rest.readUInt32BE(behindTopic + (hasId ? 2 : 0)));
      }
      rest = rest.subarray(body + length);
    }
    this.#rest = rest;
    return acknowledgements;
  }
}
