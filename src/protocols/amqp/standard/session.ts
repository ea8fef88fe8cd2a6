import type { Channel, Delivery } from '../model/ports.js';
import { Attachment, emptyReply, unsupportedIn } from './attach.js';
import { type Composite, toComposite } from './codec/composites.js';
import type { Value } from './codec/values.js';
import { ConsumerLink, type ConsumerOutcome, UNSETTLED_MAX } from './consumer-link.js';
import { Fault } from './errors.js';
import { IncomingLink } from './incoming-link.js';
import { ResponseLink } from './management-links.js';
import { type Link, type LinkFlow, type OpenConnection, type OpenSession, RECEIVER, SENDER } from './ports.js';
import { FIRST_TRANSFER_ID, type Sender, Transfers } from './transfers.js';

/** RabbitMQ's. The window is renewed when half of it is used: it is link credit that holds publishers back. */
const INCOMING_WINDOW = 400;
const OUTGOING_WINDOW = 0xffff_ffff;
const HANDLE_MAX = 255;
/** What opening or closing a link counts as, in the steps of `OpenConnection.spend`. */
const LINK_STEPS = 500;

const DEFAULT_OUTCOME: ConsumerOutcome = { kind: 'released' };

export type SessionFrame = Composite<'attach' | 'flow' | 'transfer' | 'disposition' | 'detach'>;

/** A session (§2.5). The broker answers on the client's channel number, and with the client's handles. */
export class Session implements OpenSession {
  readonly connection: OpenConnection;
  readonly transfers: Transfers;
  readonly #number: number;
  readonly #links = new Map<number, Link>();
  /** The handles that the broker has detached and the client has not. Their frames are ignored. */
  readonly #detaching = new Set<number>();
  #nextIncomingId: number;
  #incomingWindow = INCOMING_WINDOW;
  /** Nothing is sent any more, and the client's frames are ignored until its end. */
  #hasEnded = false;

  constructor(connection: OpenConnection, number: number, begin: Composite<'begin'>) {
    this.connection = connection;
    this.transfers = new Transfers(connection.socket, connection.output, number, begin.incomingWindow);
    this.#number = number;
    this.#nextIncomingId = begin.nextOutgoingId;
    this.send({
      kind: 'begin',
      remoteChannel: number,
      nextOutgoingId: FIRST_TRANSFER_ID,
      incomingWindow: INCOMING_WINDOW,
      outgoingWindow: OUTGOING_WINDOW,
      handleMax: HANDLE_MAX,
    });
  }

  onFrame(frame: SessionFrame, payload: Uint8Array): void {
    if (this.#hasEnded) return;
    if (frame.kind === 'transfer') this.#onTransfer(frame, payload);
    else if (frame.kind === 'disposition') this.#onDisposition(frame);
    else if (frame.kind === 'flow') this.#onFlow(frame);
    else if (frame.kind === 'attach') this.#onAttach(frame);
    else this.#onDetach(frame);
  }

  /** The client has ended the session. The answer waits until its messages are back in their queues. */
  onEnd(): void {
    if (this.#hasEnded) return;
    const resumeInput = this.connection.pauseInput();
    this.#close(this.abandon(), true, () => {
      this.connection.output.send(this.#number, { kind: 'end' });
      resumeInput();
    });
  }

  fail(fault: Fault): void {
    if (this.#hasEnded) return;
    this.send({ kind: 'end', error: this.connection.output.error(fault) });
    this.#close(this.abandon(), true);
  }

  /** Stops all links. @returns them, for the caller to close their channels. */
  abandon(): Link[] {
    const links = [...this.#links.values()];
    this.#hasEnded = true;
    this.#links.clear();
    this.transfers.forget(null);
    for (const link of links) link.onDetached();
    return links;
  }

  resume(): void {
    this.connection.spend(this.#links.size);
    for (const link of this.#links.values()) link.resume();
  }

  links(): Iterable<Link> {
    this.connection.spend(this.#links.size);
    return this.#links.values();
  }

  openChannel(unconfirmed: () => number): Channel {
    const fixed = { number: this.#number, prefetch: 0, globalPrefetch: 0, isConfirming: true, isTransactional: false, uncommitted: 0 };
    return this.connection.client.openChannel(() => ({ ...fixed, unconfirmed: unconfirmed() }));
  }

  send(performative: Composite): void {
    if (!this.#hasEnded) this.connection.output.send(this.#number, performative);
  }

  sendFlow(link: LinkFlow): void {
    this.#incomingWindow = INCOMING_WINDOW;
    this.send({
      kind: 'flow',
      nextIncomingId: this.#nextIncomingId,
      incomingWindow: INCOMING_WINDOW,
      nextOutgoingId: this.transfers.nextTransferId,
      outgoingWindow: OUTGOING_WINDOW,
      ...link,
    });
  }

  sendDispositions(role: boolean, ids: number[], state: Value, isSettled: boolean): void {
    ids.sort((a, b) => a - b);
    for (let from = 0, to = 0; from < ids.length; from = to) {
      do to += 1;
      while (to < ids.length && ids[to] === ids[to - 1] + 1);
      this.send({ kind: 'disposition', role, first: ids[from], last: to - from > 1 ? ids[to - 1] : undefined, settled: isSettled, state });
    }
  }

  failLink(link: Link, fault: Fault): void {
    if (this.#links.get(link.handle) !== link) return;
    this.#sendDetach(link.handle, fault);
    this.#remove(link);
  }

  #onAttach(attach: Composite<'attach'>): void {
    const { handle } = attach;
    const unsupported = unsupportedIn(attach);
    if (handle > HANDLE_MAX) {
      const description = `link handle value (${handle}) exceeds maximum link handle value (${HANDLE_MAX})`;
      this.connection.fail(new Fault('connection:framing-error', description));
    } else if (this.#links.has(handle)) this.fail(new Fault('session:handle-in-use', `handle ${handle} is already associated with a link`));
    else if (unsupported !== null) this.fail(new Fault('not-implemented', `${unsupported} not supported`));
    else {
      this.#detaching.delete(handle);
      this.connection.spend(LINK_STEPS);
      const resumeInput = this.connection.pauseInput();
      new Attachment(this, attach, (result) => {
        if (result instanceof Fault) {
          this.send(emptyReply(attach));
          this.#sendDetach(handle, result);
        } else {
          this.#links.set(handle, result.link);
          this.send(result.reply);
          result.link.resume();
        }
        resumeInput();
      }).start();
    }
  }

  #onDetach(detach: Composite<'detach'>): void {
    const { handle, closed } = detach;
    if (this.#detaching.delete(handle)) return;
    const link = this.#find(handle);
    if (link === undefined) return;
    const resumeInput = this.connection.pauseInput();
    this.#remove(link, () => {
      this.send({ kind: 'detach', handle, closed });
      resumeInput();
    });
  }

  #onTransfer(transfer: Composite<'transfer'>, payload: Uint8Array): void {
    this.#nextIncomingId = (this.#nextIncomingId + 1) >>> 0;
    this.#incomingWindow -= 1;
    const link = this.#find(transfer.handle);
    if (transfer.state !== undefined && toComposite(transfer.state)?.kind === 'transactional-state') this.#failForTransaction();
    else if (link instanceof IncomingLink) link.onTransfer(transfer, payload);
    else if (link !== undefined) this.fail(new Fault('illegal-state', `the client is the receiver of link ${transfer.handle}`));
    if (this.#incomingWindow * 2 <= INCOMING_WINDOW) this.sendFlow({});
  }

  #onFlow(flow: Composite<'flow'>): void {
    const hasSent = this.transfers.onFlow(flow);
    if (flow.handle !== undefined) this.#find(flow.handle)?.onFlow(flow);
    else if (flow.echo === true) this.sendFlow({});
    if (hasSent) this.resume();
  }

  #onDisposition(disposition: Composite<'disposition'>): void {
    // The broker settles what it receives at once, so a sender's disposition changes nothing.
    if (disposition.role !== RECEIVER) return;
    const { first, last = first, settled } = disposition;
    const state = toComposite(disposition.state);
    if (state?.kind === 'transactional-state') {
      this.#failForTransaction();
      return;
    }
    const outcome = isOutcome(state) ? state : settled === true ? DEFAULT_OUTCOME : undefined;
    if (outcome === undefined) return;
    if (((last - first) | 0) < 0) {
      this.fail(new Fault('invalid-field', `the last delivery of a disposition (${last}) comes before its first (${first})`));
      return;
    }
    const wasFull = this.transfers.unsettled.size >= UNSETTLED_MAX;
    const byLink = new Map<Sender, Delivery[]>();
    const steps = this.transfers.take(first, last, ({ sender, delivery }) => {
      if (byLink.get(sender)?.push(delivery) === undefined) byLink.set(sender, [delivery]);
    });
    this.connection.spend(steps);
    for (const [link, deliveries] of byLink) if (link instanceof ConsumerLink) link.settle(deliveries, outcome);
    if (settled !== true) this.send({ ...disposition, role: SENDER, settled: true });
    if (wasFull) this.resume();
  }

  /** A handle that was never attached ends the session. */
  #find(handle: number): Link | undefined {
    const link = this.#links.get(handle);
    if (link === undefined && !this.#detaching.has(handle))
      this.fail(new Fault('session:unattached-handle', `Unattached link handle: ${handle}`));
    return link;
  }

  #sendDetach(handle: number, fault: Fault): void {
    this.#detaching.add(handle);
    this.send({ kind: 'detach', handle, closed: true, error: this.connection.output.error(fault) });
  }

  #remove(link: Link, done?: () => void): void {
    this.#links.delete(link.handle);
    link.onDetached();
    this.connection.spend(LINK_STEPS + this.transfers.unsettled.size);
    if (link instanceof ConsumerLink || link instanceof ResponseLink) this.transfers.forget(link);
    this.#close([link], false, done);
    this.resume();
  }

  /** @param isFailure the unsettled deliveries count as failed. */
  #close(links: readonly Link[], isFailure: boolean, done?: () => void): void {
    const { client } = this.connection;
    const queues = links.flatMap((link) => link.temporaryQueue ?? []);
    let steps = queues.length + 1;
    const onStep = (): void => {
      steps -= 1;
      if (steps === 0) done?.();
    };
    const channels = links.flatMap((link) => link.channel ?? []);
    client.closeChannels(channels, isFailure, () => {
      for (const queue of queues) client.deleteQueue(queue, false, false, onStep);
      onStep();
    });
  }

  #failForTransaction(): void {
    this.fail(new Fault('not-implemented', 'Transactions not supported'));
  }
}

function isOutcome(state: Composite | undefined): state is ConsumerOutcome {
  return state?.kind === 'accepted' || state?.kind === 'rejected' || state?.kind === 'released' || state?.kind === 'modified';
}
