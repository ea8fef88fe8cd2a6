import type { Frame } from './codec/frames.js';
import { Fault, faultOf } from './errors.js';
import type { OpenConnection } from './ports.js';
import { Session } from './session.js';

/** RabbitMQ's. */
export const CHANNEL_MAX = 63;

/** The sessions of one connection, by their channel numbers. */
export class Sessions {
  readonly #connection: OpenConnection;
  readonly #sessions = new Map<number, Session>();

  constructor(connection: OpenConnection) {
    this.#connection = connection;
  }

  onFrame({ channel, performative, payload }: Frame): void {
    const connection = this.#connection;
    const session = this.#sessions.get(channel);
    switch (performative?.kind) {
      case 'begin': {
        const fault = this.#admit(channel, performative.remoteChannel);
        if (fault === null) this.#sessions.set(channel, new Session(connection, channel, performative));
        else connection.fail(fault);
        return;
      }
      case 'attach':
      case 'flow':
      case 'transfer':
      case 'disposition':
      case 'detach':
        if (session === undefined) break;
        session.onFrame(performative, payload);
        return;
      case 'end':
        if (session === undefined) break;
        this.#sessions.delete(channel);
        connection.client.access.closeChannel();
        session.onEnd();
        return;
      default:
        connection.fail(new Fault('illegal-state', `unexpected ${performative?.kind} on an open connection`));
        return;
    }
    connection.fail(new Fault('illegal-state', `channel ${channel} has no session`));
  }

  resume(): void {
    for (const session of this.#sessions.values()) session.resume();
  }

  /** The connection ends. Closing its client closes all channels together. */
  abandon(): void {
    for (const session of this.#sessions.values()) {
      session.abandon();
      this.#connection.client.access.closeChannel();
    }
    this.#sessions.clear();
  }

  #admit(channel: number, remoteChannel: number | undefined): Fault | null {
    if (channel > CHANNEL_MAX) {
      return new Fault('connection:framing-error', `channel number (${channel}) exceeds maximum channel number (${CHANNEL_MAX})`);
    }
    if (this.#sessions.has(channel)) return new Fault('illegal-state', `channel ${channel} has a session already`);
    if (remoteChannel !== undefined) return new Fault('illegal-state', 'the broker has begun no session that this begin could answer');
    const refusal = this.#connection.client.access.openChannel();
    return refusal === null ? null : faultOf(refusal);
  }
}
