import type { Protocol } from '../../../../src/broker/topics/clients/protocol.js';
import { Session } from '../../../../src/broker/topics/clients/session.js';
import { Holding } from '../../../../src/broker/topics/sessions/holding.js';

/** A session without a protocol, which sends nothing. */
export class BareSession extends Session {
  readonly protocol = { name: 'bare' } as Protocol;

  hold(): this {
    this.becomeHeld(new Holding({ key: this.key, epoch: 1 }, 0, false, 0));
    return this;
  }

  drain(): void {}
  transmit(): boolean {
    return true;
  }
  transmitOpened(): void {}
  sendHeld(): void {}
  onReceivedReleased(): void {}
}
