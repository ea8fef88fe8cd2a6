import type { Outcome } from '../message/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { Channel, Receipts } from '../model/ports.js';
import { type Address, parseAddress } from './addresses.js';
import type { Composite } from './codec/composites.js';
import type { Sections } from './codec/sections.js';
import { pairsOf, stringValue, symbolValue, textIn } from './codec/values.js';
import { Fault, faultOf } from './errors.js';
import { ACCEPTED, IncomingLink, RELEASED } from './incoming-link.js';
import { isShortText } from './message/fields.js';
import { toMessage } from './message/inbound.js';
import { type OpenSession, RECEIVER } from './ports.js';

/** RabbitMQ's. A link gets no further credit while it has this many unconfirmed messages. */
const CREDIT_MAX = 170;

/** A link on which the client publishes. */
export class PublisherLink extends IncomingLink implements Receipts {
  readonly channel: Channel;
  readonly temporaryQueue: string | null;
  /** Null: the anonymous terminus, where each message has its address. */
  readonly #target: Address | null;
  #unconfirmed = 0;
  #accepted: number[] = [];
  #released: number[] = [];
  /** The link is detached with it once the earlier messages have their outcomes. */
  #fault: Fault | null = null;

  constructor(session: OpenSession, attach: Composite<'attach'>, target: Address | null, temporaryQueue: string | null) {
    super(session, attach, CREDIT_MAX);
    this.channel = session.openChannel(() => this.#unconfirmed);
    this.temporaryQueue = temporaryQueue;
    this.#target = target;
  }

  onOutcome(deliveryId: number, outcome: Outcome, queue: string | null): void {
    this.#unconfirmed -= 1;
    if (outcome === 'accepted') this.#accepted.push(deliveryId);
    else if (outcome === 'released') this.#released.push(deliveryId);
    else this.reject(deliveryId, rejection(outcome, queue));
  }

  onOutcomesEnd(): void {
    if (this.#accepted.length > 0) this.session.sendDispositions(RECEIVER, this.#accepted, ACCEPTED, true);
    if (this.#released.length > 0) this.session.sendDispositions(RECEIVER, this.#released, RELEASED, true);
    this.#accepted.length = 0;
    this.#released.length = 0;
    if (this.#fault === null) this.resume();
    else this.onFault(this.#fault);
  }

  protected get hasRoom(): boolean {
    return this.#unconfirmed < CREDIT_MAX && this.session.connection.socket.alarm === null;
  }

  protected override onFault(fault: Fault): void {
    this.#fault = fault;
    if (this.#unconfirmed === 0 && this.#accepted.length + this.#released.length === 0) this.session.failLink(this, fault);
  }

  protected onMessage(payload: Uint8Array, sections: Sections, deliveryId: number, isSettled: boolean): void {
    const { client, socket } = this.session.connection;
    const target = this.#target ?? addressIn(sections);
    if (target instanceof Fault) {
      this.#decline(deliveryId, isSettled, target);
      return;
    }
    const key = target.kind === 'queue' ? target.queue : (target.key ?? sections.properties?.subject ?? '');
    if (!isShortText(key)) {
      this.#decline(deliveryId, isSettled, new Fault('invalid-field', 'the subject is too long for a routing key'));
      return;
    }
    const exchange = target.kind === 'queue' ? '' : target.exchange;
    const prepared = this.channel.prepare(toMessage(payload, sections, exchange, key, socket.settings.frameMax));
    if (prepared instanceof Refusal) {
      this.#decline(deliveryId, isSettled, faultOf(prepared));
      return;
    }
    if (!isSettled) this.#unconfirmed += 1;
    this.channel.publish(prepared, isSettled ? null : this, deliveryId);
    if (!prepared.isRouted && this.#target?.kind === 'queue' && client.findQueue(key) === undefined) {
      this.stop(new Fault('resource-deleted', `${resourceText('queue', key, client.access.vhost.name)} was deleted`));
    }
  }

  /** The anonymous terminus outlives a message that it cannot take, provided that the client can be told. */
  #decline(deliveryId: number, isSettled: boolean, fault: Fault): void {
    if (isSettled) this.stop(fault);
    else if (this.#target === null && fault.condition !== 'unauthorized-access') this.reject(deliveryId, fault);
    else if (fault.condition !== 'not-found') this.refuse(deliveryId, false, fault);
    else {
      this.settle(deliveryId, RELEASED);
      this.stop(fault);
    }
  }
}

function addressIn(sections: Sections): Address | Fault {
  const to = textIn(sections.properties?.to);
  if (to === undefined) return new Fault('precondition-failed', "anonymous terminus requires 'to' address to be set");
  return parseAddress(to) ?? new Fault('precondition-failed', `bad 'to' address string: ${to}`);
}

function rejection(outcome: 'refused' | 'failed' | 'invalid', queue: string | null): Fault {
  if (outcome === 'invalid') return new Fault('precondition-failed', 'the message does not match the schema of its stream');
  const reason = symbolValue(outcome === 'refused' ? 'maxlen' : 'unavailable');
  const info = pairsOf('symbol', queue === null ? { reason } : { queue: stringValue(queue), reason });
  const name = queue === null ? 'a queue' : `queue '${queue}'`;
  if (outcome === 'refused') return new Fault('resource-limit-exceeded', `${name} exceeded maximum length`, info);
  return new Fault('precondition-failed', `${name} is unavailable`, info);
}
