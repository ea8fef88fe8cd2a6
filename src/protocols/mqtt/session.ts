import { assert } from '../../base/assert.js';
import type { Protocol } from '../../broker/topics/clients/protocol.js';
import { Session } from '../../broker/topics/clients/session.js';
import type { Delivery } from '../../broker/topics/messages/stored-run.js';
import { drainSession } from '../../broker/topics/sessions/drain.js';
import type { KeptMessage } from '../../broker/topics/sessions/outbound.js';
import type { MqttConnection } from './connection.js';
import { FIRST_BYTE } from './constants.js';
import type { MqttContext } from './context.js';
import { sendHeldPublishes, sendOpened } from './resend.js';
import { sendFrames } from './send-frames.js';

/** What an MQTT client and we owe each other (MQTT 5 §4.1). */
export class MqttSession extends Session {
  readonly protocol: Protocol;
  declare connection: MqttConnection | null;
  /**
   * The packet ids that wait for room in the client's Receive Maximum, in order; null if there are none. A first transmission has its
   * message here. The others were in flight when the client came back, and are sent again from `outbound`.
   */
  unsent: Map<number, KeptMessage | null> | null = null;
  readonly #context: MqttContext;

  constructor(key: string, context: MqttContext) {
    super(key);
    this.#context = context;
    this.protocol = context.protocol;
  }

  drain(): void {
    drainSession(this.#context.shard, this);
  }

  transmit(delivery: Delivery, bytes: Uint8Array, offset: number, length: number, count: number, firstId: number): boolean {
    return sendFrames(this.#context, this, delivery, bytes, offset, length, count, firstId, 0);
  }

  transmitOpened(packetId: number, delivery: Delivery, offset: number): void {
    sendOpened(this.#context, this, packetId, { delivery, offset });
  }

  sendHeld(publishes: readonly number[], releases: readonly number[]): void {
    for (const packetId of releases) this.#context.commands.ack(this.slot, FIRST_BYTE.pubrel, packetId);
    sendHeldPublishes(this.#context, this, publishes);
  }

  onReceivedReleased(packetId: number): void {
    if (this.slot >= 0) this.#context.commands.ack(this.slot, FIRST_BYTE.pubcomp, packetId);
  }
}

/** A session of the shard under a key of an MQTT client. Other protocols have other keys. */
export function asMqtt(session: Session): MqttSession {
  assert(session instanceof MqttSession, 'a key says which protocol its session speaks');
  return session;
}
