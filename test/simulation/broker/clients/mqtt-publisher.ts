import type { Packet } from 'mqtt-packet';
import { type History, type Message, NEVER } from '../history.js';
import type { Actor } from '../scheduler.js';
import type { MqttLink } from './mqtt-link.js';

export const DELAY_SECONDS = 1;
const IN_FLIGHT_MAX = 10;
/** Few packet identifiers, so that they are soon used again. */
const PACKET_IDS = 24;
const FIRST_ERROR_CODE = 0x80;

interface Flight {
  readonly message: Message;
  isReleased: boolean;
}

/** The sending half of an MQTT session (MQTT 5.0, 4.3 and 4.4). */
export class MqttPublisher {
  readonly #client: Actor;
  readonly #history: History;
  readonly #waiting: Message[] = [];
  /** By packet identifier, in the order of sending. */
  readonly #flights = new Map<number, Flight>();
  /** The packet identifiers that were sent twice on one connection, and so get a second PUBREC. */
  readonly #repeated = new Set<number>();
  #lastId = 0;

  constructor(client: Actor, history: History) {
    this.#client = client;
    this.#history = history;
  }

  get pending(): string | null {
    const message = [...this.#flights.values()].at(0)?.message ?? this.#waiting.at(0);
    return message === undefined ? null : `the acknowledgement of ${message.name}`;
  }

  add(message: Message): void {
    this.#waiting.push(message);
  }

  /** A connection was accepted. Without the old session, nothing is sent again. */
  resume(link: MqttLink, isSessionPresent: boolean): void {
    if (!isSessionPresent) this.#flights.clear();
    for (const [messageId, { message, isReleased }] of this.#flights)
      link.send(isReleased ? { cmd: 'pubrel', messageId } : publishOf(message, messageId, true));
    this.sendWaiting(link);
  }

  /** Sends the unanswered QoS 2 messages again, as clients of MQTT 3.1.1 with a retry timer do. */
  repeat(link: MqttLink): void {
    for (const [messageId, { message, isReleased }] of this.#flights) {
      if (isReleased || message.qos !== 2) continue;
      this.#repeated.add(messageId);
      link.send(publishOf(message, messageId, true));
    }
  }

  sendWaiting(link: MqttLink): void {
    for (const message of this.#waiting.splice(0, IN_FLIGHT_MAX - this.#flights.size)) {
      do this.#lastId = (this.#lastId % PACKET_IDS) + 1;
      while (this.#flights.has(this.#lastId));
      message.sentMs = this.#client.nowMs;
      this.#history.messages.push(message);
      this.#flights.set(this.#lastId, { message, isReleased: false });
      link.send(publishOf(message, this.#lastId, false));
    }
  }

  onAnswer(link: MqttLink, kind: 'puback' | 'pubrec' | 'pubcomp', messageId: number, reasonCode: number): void {
    const flight = this.#flights.get(messageId);
    if (flight === undefined || flight.isReleased !== (kind === 'pubcomp')) {
      if (kind === 'pubrec' && this.#repeated.delete(messageId)) return;
      this.#history.strayAnswers.push({ client: this.#client.name, kind, messageId, atMs: this.#client.nowMs });
      return;
    }
    const { message } = flight;
    const isRefused = kind !== 'pubcomp' && reasonCode >= FIRST_ERROR_CODE;
    if (isRefused) message.refusedMs = this.#client.nowMs;
    else if (message.acknowledgedMs === NEVER) message.acknowledgedMs = this.#client.nowMs;
    if (kind === 'pubrec' && !isRefused) {
      flight.isReleased = true;
      link.send({ cmd: 'pubrel', messageId });
      return;
    }
    this.#flights.delete(messageId);
    this.sendWaiting(link);
  }
}

function publishOf({ name, source, topic, qos, retains }: Message, messageId: number, dup: boolean): Packet {
  return {
    cmd: 'publish',
    messageId,
    topic: source === 'delayed' ? `$delayed/${DELAY_SECONDS}/${topic}` : topic,
    payload: retains === 'empty' ? '' : name,
    qos,
    retain: retains !== 'nothing',
    dup,
  };
}
