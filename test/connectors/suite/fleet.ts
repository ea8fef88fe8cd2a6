import assert from 'node:assert/strict';
import { jsonOf } from '../../../src/base/exact-json.js';
import type { Fields } from '../../../src/base/values.js';
import { MqttLink } from '../../durability/mqtt-link.js';
import type { Reading } from './rig.js';

const IN_FLIGHT_MAX = 500;
const PACKET_ID_MAX = 65_535;
const DEVICES = 12;

export interface Message {
  readonly reading: Reading;
  readonly payload: string;
  /** The sink that must refuse it, or `all`. */
  readonly badFor: string | null;
  isAcknowledged: boolean;
}

/** Makes and publishes the messages of one stream. It never sends one twice. */
export class Fleet {
  readonly stream: string;
  /** The index is `seq`. */
  readonly messages: Message[] = [];

  constructor(stream: string) {
    this.stream = stream;
  }

  /** @param extra fields that are only in the payload. */
  make(values: Partial<Reading> = {}, badFor: string | null = null, extra: Readonly<Record<string, unknown>> = {}): Message {
    const seq = this.messages.length;
    const src = `${this.stream}/${(seq >> 4) % DEVICES}`;
    const reading = { seq, src, note: `reading ${seq}`, big: BigInt(seq % 1000), val: seq / 4, ...values };
    const json = jsonOf({ ...reading, src: undefined, ts: 1_700_000_000_000 + seq, to: badFor ?? 'all', ...(extra as Fields) });
    const message = { reading, payload: badFor === 'all' ? json.slice(0, -1) : json, badFor, isAcknowledged: false };
    this.messages.push(message);
    return message;
  }

  /** Publishes with QoS 1 until all are acknowledged or the connection is lost. @returns the number of acknowledged messages. */
  async publish(url: string, count: number, make: (index: number) => Message = () => this.make()): Promise<number> {
    const inFlight = new Map<number, Message>();
    let [sent, acknowledged] = [0, 0];
    let finish = (): void => {};
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const fill = (): void => {
      for (; sent < count && inFlight.size < IN_FLIGHT_MAX; sent += 1) {
        const [messageId, message] = [1 + (sent % PACKET_ID_MAX), make(sent)];
        inFlight.set(messageId, message);
        link.say({ cmd: 'publish', topic: message.reading.src, payload: message.payload, qos: 1, messageId, dup: false, retain: false });
      }
      if (inFlight.size === 0) finish();
    };
    const onPacket = ({ messageId = 0 }: { messageId?: number }): void => {
      const message = inFlight.get(messageId) ?? assert.fail('the broker acknowledged an unknown message');
      inFlight.delete(messageId);
      message.isAcknowledged = true;
      acknowledged += 1;
      fill();
    };
    const { link } = await MqttLink.connect(url, { cmd: 'connect', protocolVersion: 4, clientId: '', clean: true }, onPacket, finish);
    fill();
    await finished;
    link.destroy();
    return acknowledged;
  }
}
