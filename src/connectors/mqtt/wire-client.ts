import { generate, type IConnackPacket, type IConnectPacket, type IPublishPacket, type Packet, parser, type QoS } from 'mqtt-packet';
import { OFFERS_ALL, offerOf, type PeerOffer } from './peer-offer.js';
import type { Subscription } from './topic-rules.js';

/** The bytes' way to a broker. What comes from there goes to `WireClient.take`, its end to `WireClient.onGone`. */
export interface Carrier {
  /** @returns false if it holds more than it should: `WireClient.onDrained` follows. */
  write(bytes: Uint8Array): boolean;
  /** Bytes that are not on their way yet: while they become fewer, the line is slow and not dead. */
  waiting(): number;
  pause(): void;
  resume(): void;
  close(): void;
}

/** Why a connection ended. `byPeer`: the broker ended it, maybe over what it was sent; else the line did, or something that has nothing to do with that. */
export interface EndFacts {
  readonly why: string;
  readonly byPeer: boolean;
}

export interface WireClientEvents {
  onConnected(connack: IConnackPacket): void;
  /** `acknowledge` when the message is somebody else's; QoS 0 needs none. */
  onMessage(packet: IPublishPacket): void;
  /** @param codes of SUBACK. */
  onSubscribed(codes: readonly number[]): void;
  onDrained(): void;
  /** Once, and last. */
  onEnd(end: EndFacts): void;
}

/** A message to send. */
export interface OutgoingMessage {
  readonly topic: string;
  readonly payload: Buffer | string;
  readonly qos: 0 | 1;
  readonly retain: boolean;
  readonly properties: NonNullable<IPublishPacket['properties']> | undefined;
}

/** Takes the reason code of an acknowledgement. */
export type OnAnswer = (reasonCode: number) => void;
/** congested: sent, and the carrier is full. too-large: not sent, for the broker would not take it. */
export type Sending = 'sent' | 'congested' | 'too-large';

const REFUSED_FROM = 0x80;
/** Codes of DISCONNECT that are not about a message: busy, shutting down, taken over, rate, quota, administrative, elsewhere, too many, too long. */
const OF_OTHER_CAUSE: ReadonlySet<number> = new Set([0x00, 0x88, 0x89, 0x8b, 0x8e, 0x96, 0x97, 0x98, 0x9c, 0x9d, 0x9f, 0xa0]);
const TOPIC_BYTES_MAX = 65_535;

/**
 * One connection of an MQTT client: QoS 0 and 1 with as many in flight as its owner likes, acknowledgements when its owner says so. It keeps to what
 * the broker offers. No timers: `onTick` keeps it alive. It connects once.
 */
export class WireClient {
  readonly #version: 4 | 5;
  readonly #events: WireClientEvents;
  readonly #parser: ReturnType<typeof parser>;
  #carrier: Carrier | null = null;
  #offer: PeerOffer = OFFERS_ALL;
  #refusal = 0;
  #disconnectCode = 0;
  /** Publishes that are not acknowledged yet. */
  readonly #sent: Map<number, OnAnswer> = new Map();
  /** Publishes that nobody acknowledges: a PINGRESP shows that the broker has read what was sent before its PINGREQ. By PINGREQ under way. */
  readonly #pings: OnAnswer[][] = [];
  #unproven: OnAnswer[] = [];
  #packetIdLast = 0;
  /** After so much silence of ours a PINGREQ goes out; after so much of theirs it is over. 0: never. */
  #pingMs = 0;
  #silenceMsMax = 0;
  #spokeMs = 0;
  #heardMs = 0;
  #waitingLast = 0;
  #isPaused = false;
  #hasEnded = false;

  constructor(version: 4 | 5, events: WireClientEvents) {
    this.#version = version;
    this.#events = events;
    this.#parser = parser({ protocolVersion: version });
    this.#parser.on('packet', (packet: Packet) => this.#onPacket(packet));
    this.#parser.on('error', (error: Error) => this.end(`invalid MQTT packet: ${error.message}`));
  }

  /** Of CONNACK; 0: it has let us in, or has not answered. */
  get refusal(): number {
    return this.#refusal;
  }

  /** The reason code of the broker's DISCONNECT, or 0. */
  get disconnectCode(): number {
    return this.#disconnectCode;
  }

  get offer(): PeerOffer {
    return this.#offer;
  }

  /** @param isBridge says so by the highest bit of the level: without it MQTT 3 gives a bridge back what it brought, and hides RETAIN. */
  connect(carrier: Carrier, packet: IConnectPacket, isBridge: boolean, nowMs: number): void {
    this.#carrier = carrier;
    const keepAliveMs = (packet.keepalive ?? 0) * 1000;
    this.#pingMs = keepAliveMs / 2;
    this.#silenceMsMax = keepAliveMs * 1.5;
    this.#heardMs = nowMs;
    const bytes = this.#encode(packet);
    if (isBridge) bytes[bytes.indexOf('MQTT') + 4] |= 0x80;
    this.#write(bytes, nowMs);
  }

  /** Bytes from the broker; they are copied. */
  take(bytes: Uint8Array, nowMs: number): void {
    if (this.#hasEnded) return;
    this.#heardMs = nowMs;
    try {
      this.#parser.parse(Buffer.from(bytes));
    } catch (error) {
      this.end(`invalid MQTT packet: ${error instanceof Error ? error.message : String(error)}`);
    }
  }

  subscribe(subscriptions: readonly Subscription[], nowMs: number): void {
    const packet: Packet = {
      cmd: 'subscribe',
      messageId: this.#takePacketId(),
      subscriptions: subscriptions.map(({ filter, qos, isShared }) => {
        // What it published itself does not come back; a shared subscription cannot say so [MQTT-3.8.3-4].
        return { topic: filter, qos, ...(this.#version === 5 ? { nl: !isShared, rap: true, rh: 1 } : {}) };
      }),
    };
    const { packetBytesMax } = this.#offer;
    if (packetBytesMax > 0 && subscriptions.length > 1 && this.#encode(packet).length > packetBytesMax) {
      const half = subscriptions.length >> 1;
      this.subscribe(subscriptions.slice(0, half), nowMs);
      this.subscribe(subscriptions.slice(half), nowMs);
    } else this.#say(packet, nowMs);
  }

  /** @param onAnswer null: nobody waits for it, and the message has QoS 0. Not called if it is too large. */
  publish({ properties, ...message }: OutgoingMessage, onAnswer: OnAnswer | null, nowMs: number): Sending {
    const { packetBytesMax, qosMax, isRetainAvailable } = this.#offer;
    if (Buffer.byteLength(message.topic) > TOPIC_BYTES_MAX) return 'too-large';
    const qos = message.qos === 0 ? 0 : qosMax;
    const messageId = qos === 0 ? 0 : this.#takePacketId();
    const bytes = this.#encodePublish({
      ...{ cmd: 'publish', dup: false, topic: message.topic, payload: message.payload, qos },
      retain: message.retain && isRetainAvailable,
      ...(messageId === 0 ? {} : { messageId }),
      ...(properties === undefined || this.#version !== 5 ? {} : { properties }),
    });
    if (bytes === null || (packetBytesMax > 0 && bytes.length > packetBytesMax)) return 'too-large';
    if (messageId !== 0 && onAnswer !== null) this.#sent.set(messageId, onAnswer);
    const isFree = this.#write(bytes, nowMs);
    if (messageId === 0 && onAnswer !== null) {
      this.#unproven.push(onAnswer);
      if (this.#pings.length === 0) this.#ping(nowMs);
    }
    return isFree ? 'sent' : 'congested';
  }

  /** @param reasonCode from 0x80 on: it is not taken, and not to be sent again. MQTT 3 cannot say so. */
  acknowledge(packetId: number, reasonCode: number, nowMs: number): void {
    this.#say({ cmd: 'puback', messageId: packetId, ...(reasonCode === 0 ? {} : { reasonCode }) }, nowMs);
  }

  pause(): void {
    this.#isPaused = true;
    this.#carrier?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#carrier?.resume();
  }

  onDrained(): void {
    if (!this.#hasEnded) this.#events.onDrained();
  }

  /** The carrier is gone. */
  onGone(why: string, byPeer = false): void {
    this.end(why, byPeer);
  }

  onTick(nowMs: number): void {
    if (this.#hasEnded || this.#carrier === null || this.#pingMs === 0) return;
    const waiting = this.#carrier.waiting();
    if (this.#isPaused || waiting < this.#waitingLast) this.#heardMs = nowMs; // It is not its silence, or the line is at work.
    this.#waitingLast = waiting;
    if (nowMs - this.#heardMs > this.#silenceMsMax) this.end('keep-alive timeout');
    else if (nowMs - this.#spokeMs > this.#pingMs || (nowMs - this.#heardMs > this.#pingMs && this.#pings.length === 0)) this.#ping(nowMs);
  }

  /** In order: the broker does not publish a will. */
  leave(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#carrier?.write(generate({ cmd: 'disconnect' }, { protocolVersion: this.#version }));
    this.#carrier?.close();
  }

  end(why: string, byPeer = false): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#sent.clear();
    this.#carrier?.close();
    this.#events.onEnd({ why, byPeer });
  }

  #onPacket(packet: Packet): void {
    if (this.#hasEnded) return;
    switch (packet.cmd) {
      case 'connack':
        this.#onConnack(packet);
        return;
      case 'publish':
        this.#events.onMessage(packet);
        return;
      case 'puback': {
        const id = packet.messageId ?? 0;
        const onAnswer = this.#sent.get(id);
        this.#sent.delete(id);
        onAnswer?.(packet.reasonCode ?? 0);
        return;
      }
      case 'suback':
        this.#events.onSubscribed(packet.granted.map((granted) => (typeof granted === 'number' ? granted : REFUSED_FROM)));
        return;
      case 'pingresp':
        for (const onAnswer of this.#pings.shift() ?? []) onAnswer(0);
        if (this.#unproven.length > 0 && this.#pings.length === 0) this.#ping(this.#heardMs);
        return;
      case 'disconnect': {
        const code = packet.reasonCode ?? 0;
        this.#disconnectCode = code;
        this.end(`disconnected with code ${code}${wordsOf(packet)}`, !OF_OTHER_CAUSE.has(code));
        return;
      }
      default:
        this.end(`unexpected packet: ${packet.cmd}`);
    }
  }

  #onConnack(packet: IConnackPacket): void {
    const code = this.#version === 5 ? (packet.reasonCode ?? 0) : (packet.returnCode ?? 0);
    if (code !== 0) {
      this.#refusal = code;
      this.end(`connection refused with code ${code}${wordsOf(packet)}`);
      return;
    }
    this.#offer = offerOf(packet);
    const { keepAliveSeconds } = this.#offer; // [MQTT-3.2.2-21]. How long its silence may last stays ours to say.
    if (keepAliveSeconds > 0) this.#pingMs = Math.min(this.#pingMs === 0 ? Infinity : this.#pingMs, keepAliveSeconds * 500);
    if (this.#silenceMsMax === 0) this.#silenceMsMax = Infinity;
    this.#events.onConnected(packet);
  }

  #ping(nowMs: number): void {
    this.#pings.push(this.#unproven);
    this.#unproven = [];
    this.#say({ cmd: 'pingreq' }, nowMs);
  }

  #say(packet: Packet, nowMs: number): void {
    this.#write(this.#encode(packet), nowMs);
  }

  #encode(packet: Packet): Buffer {
    return generate(packet, { protocolVersion: this.#version });
  }

  /** Null: mqtt-packet refuses it. Of a message that a broker sent it is the length, which no MQTT packet can have. */
  #encodePublish(packet: IPublishPacket): Buffer | null {
    try {
      return this.#encode(packet);
    } catch {
      return null;
    }
  }

  #write(bytes: Buffer, nowMs: number): boolean {
    if (this.#hasEnded || this.#carrier === null) return true;
    this.#spokeMs = nowMs;
    return this.#carrier.write(bytes);
  }

  #takePacketId(): number {
    do this.#packetIdLast = this.#packetIdLast === 65_535 ? 1 : this.#packetIdLast + 1;
    while (this.#sent.has(this.#packetIdLast));
    return this.#packetIdLast;
  }
}

/** What the broker says beside a code. */
function wordsOf({ properties }: { readonly properties?: { readonly reasonString?: string; readonly serverReference?: string } }): string {
  const { reasonString = '', serverReference = '' } = properties ?? {};
  const words = [reasonString, serverReference === '' ? '' : `redirected to: ${serverReference}`].filter((part) => part !== '');
  return words.length === 0 ? '' : ` (${words.join('; ')})`;
}

/** QoS as the bridge carries it. */
export function carriedQos(qos: QoS): 0 | 1 {
  return qos === 0 ? 0 : 1;
}
