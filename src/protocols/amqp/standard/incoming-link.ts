import { WireViolation } from '../../../wire/violation.js';
import type { Channel } from '../model/ports.js';
import { type Composite, fromComposite } from './codec/composites.js';
import { decodeSections, type Sections } from './codec/sections.js';
import type { Value } from './codec/values.js';
import { Fault } from './errors.js';
import { type Link, type OpenSession, RECEIVER, RECEIVER_SETTLE_MODE, SETTLE_MODE } from './ports.js';

export const ACCEPTED: Value = fromComposite({ kind: 'accepted' });
export const RELEASED: Value = fromComposite({ kind: 'released' });

/** A message whose further frames are still to come. */
interface Partial {
  readonly deliveryId: number;
  isSettled: boolean;
  /** All of it is reserved with the socket. */
  bytes: Buffer;
  length: number;
}

/** A link on which the client sends. It puts the frames of a message together, and keeps the credit. */
export abstract class IncomingLink implements Link {
  readonly handle: number;
  abstract readonly channel: Channel | null;
  abstract readonly temporaryQueue: string | null;
  protected readonly session: OpenSession;
  readonly #creditMax: number;
  readonly #settlesAll: boolean;
  #credit = 0;
  #deliveryCount: number;
  #partial: Partial | null = null;
  /** The link takes no further message. */
  #isEnding = false;

  constructor(session: OpenSession, attach: Composite<'attach'>, creditMax: number) {
    this.session = session;
    this.handle = attach.handle;
    this.#creditMax = creditMax;
    this.#settlesAll = attach.sndSettleMode === SETTLE_MODE.settled;
    this.#deliveryCount = attach.initialDeliveryCount ?? 0;
  }

  /** The bytes are valid to the end of the turn. It may throw `WireViolation`. */
  protected abstract onMessage(payload: Uint8Array, sections: Sections, deliveryId: number, isSettled: boolean): void;

  /** Whether the client may get further credit. */
  protected abstract get hasRoom(): boolean;

  /** The link has stopped taking messages, and has to be detached. */
  protected onFault(fault: Fault): void {
    this.session.failLink(this, fault);
  }

  onTransfer(transfer: Composite<'transfer'>, payload: Uint8Array): void {
    if (this.#isEnding) return;
    const unsupported = unsupportedIn(transfer);
    if (unsupported !== null) {
      this.session.fail(new Fault('not-implemented', `${unsupported} not supported`));
      return;
    }
    const partial = this.#partial;
    const deliveryId = partial?.deliveryId ?? transfer.deliveryId;
    const isSettled = this.#settlesAll || transfer.settled === true || partial?.isSettled === true;
    if (deliveryId === undefined || (transfer.deliveryId ?? deliveryId) !== deliveryId) {
      this.stop(new Fault('invalid-field', 'the first transfer of a message needs a delivery-id, and later ones cannot change it'));
      return;
    }
    const fault = this.#admit(transfer, (partial?.length ?? 0) + payload.length);
    if (fault !== null) this.refuse(deliveryId, isSettled, fault);
    else if (transfer.aborted === true) this.#dropPartial();
    else if (partial === null && transfer.more !== true) this.#complete(payload, deliveryId, isSettled);
    else this.#collect(payload, deliveryId, isSettled, transfer.more === true);
    this.resume();
  }

  onFlow(flow: Composite<'flow'>): void {
    if (this.#isEnding) return;
    // A sender gives credit back by advancing its delivery count.
    const givenBack = ((flow.deliveryCount ?? this.#deliveryCount) - this.#deliveryCount) | 0;
    if (givenBack > 0 && this.#partial === null) this.#useCredit(givenBack);
    if (flow.echo === true) this.#sendFlow();
    this.resume();
  }

  /** Renews the credit when half of it is used. Clients differ in whether a partial message has used credit, so it waits for that. */
  resume(): void {
    if (this.#isEnding || this.#partial !== null || this.#credit * 2 > this.#creditMax || !this.hasRoom) return;
    this.#credit = this.#creditMax;
    this.#sendFlow();
  }

  onDetached(): void {
    this.#isEnding = true;
    this.#dropPartial();
  }

  protected settle(deliveryId: number, state: Value): void {
    this.session.send({ kind: 'disposition', role: RECEIVER, first: deliveryId, settled: true, state });
  }

  protected reject(deliveryId: number, fault: Fault): void {
    this.settle(deliveryId, fromComposite({ kind: 'rejected', error: this.session.connection.output.error(fault) }));
  }

  /** Rejects the message and ends the link. */
  protected refuse(deliveryId: number, isSettled: boolean, fault: Fault): void {
    if (!isSettled) this.reject(deliveryId, fault);
    this.stop(fault);
  }

  protected stop(fault: Fault): void {
    this.#isEnding = true;
    this.#dropPartial();
    this.onFault(fault);
  }

  #admit(transfer: Composite<'transfer'>, bytes: number): Fault | null {
    const { messageBytesMax } = this.session.connection.socket.settings;
    if (this.#partial === null) {
      if (this.#credit === 0) return new Fault('link:transfer-limit-exceeded', 'the link has no credit');
      this.#useCredit(1);
    }
    if ((transfer.messageFormat ?? 0) !== 0) return new Fault('not-implemented', `message format ${transfer.messageFormat} not supported`);
    if (bytes <= messageBytesMax) return null;
    return new Fault('link:message-size-exceeded', `message size (${bytes} bytes) > maximum message size (${messageBytesMax} bytes)`);
  }

  #collect(payload: Uint8Array, deliveryId: number, isSettled: boolean, hasMore: boolean): void {
    const { socket } = this.session.connection;
    this.#partial ??= { deliveryId, isSettled, bytes: Buffer.alloc(0), length: 0 };
    const partial = this.#partial;
    const length = partial.length + payload.length;
    if (length > partial.bytes.length) {
      const capacity = hasMore ? Math.min(length * 2, socket.settings.messageBytesMax) : length;
      if (!socket.reserve(capacity - partial.bytes.length)) {
        this.refuse(deliveryId, isSettled, new Fault('resource-limit-exceeded', 'the broker has no room for further incomplete messages'));
        return;
      }
      const larger = Buffer.allocUnsafeSlow(capacity);
      partial.bytes.copy(larger, 0, 0, partial.length);
      partial.bytes = larger;
    }
    partial.bytes.set(payload, partial.length);
    partial.length = length;
    partial.isSettled = isSettled;
    if (hasMore) return;
    this.#dropPartial();
    this.#complete(partial.bytes.subarray(0, length), deliveryId, isSettled);
  }

  #complete(payload: Uint8Array, deliveryId: number, isSettled: boolean): void {
    try {
      const sections = decodeSections(payload);
      this.session.connection.spend(payload.length - (sections.dataFrom < 0 ? 0 : sections.bodyTo - sections.dataFrom));
      this.onMessage(payload, sections, deliveryId, isSettled);
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      this.session.connection.spend(payload.length);
      this.refuse(deliveryId, isSettled, new Fault('decode-error', `failed to parse message: ${error.message}`));
    }
  }

  #dropPartial(): void {
    if (this.#partial !== null) this.session.connection.socket.unreserve(this.#partial.bytes.length);
    this.#partial = null;
  }

  #useCredit(messages: number): void {
    this.#credit = Math.max(0, this.#credit - messages);
    this.#deliveryCount = (this.#deliveryCount + messages) >>> 0;
  }

  #sendFlow(): void {
    this.session.sendFlow({ handle: this.handle, deliveryCount: this.#deliveryCount, linkCredit: this.#credit });
  }
}

function unsupportedIn(transfer: Composite<'transfer'>): string | null {
  if (transfer.resume === true) return 'Link recovery';
  if (transfer.rcvSettleMode === RECEIVER_SETTLE_MODE.second && transfer.settled !== true) return 'rcv-settle-mode second';
  return null;
}
