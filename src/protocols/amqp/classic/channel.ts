import { Refusal } from '../message/refusal.js';
import type { Channel, ChannelReport, Done } from '../model/ports.js';
import { FRAME, u32At, u64At } from '../wire/frames.js';
import { decodeMethod, idOf, type Method } from '../wire/methods.js';
import { Consumers } from './consumers.js';
import { onDeclaration } from './declarations.js';
import { closeFields, closesConnection, NO_METHOD } from './errors.js';
import type { Host, Lane } from './ports.js';
import { Publisher } from './publisher.js';
import { Transaction } from './transaction.js';
import { ACCEPT, REJECT, RELEASE, RELEASE_AS_FAILED, type Verdict } from './unacked.js';

const PUBLISH = idOf('basic.publish');
const ACK = idOf('basic.ack');
const ACK_BYTES = 13;
const CLOSE = idOf('channel.close');
const CLOSE_OK = idOf('channel.close-ok');
/** What a method other than a publish or an ack costs of the connection's turn, beside its bytes. */
const REQUEST_UNITS = 16;
const BYTES_PER_UNIT = 16;

/**
 * `waiting`: a request has no answer yet. `releasing`: the model gives back what the channel holds, before either side's close goes on.
 * `closing`: the broker has sent `channel.close`, and ignores everything but the client's close and close-ok.
 */
type State = 'ready' | 'waiting' | 'releasing' | 'closing' | 'closed';

export class ClassicChannel implements Lane {
  readonly host: Host;
  readonly number: number;
  readonly model: Channel;
  isOpen = true;
  lastQueue = '';
  #state: State = 'ready';
  /* Most channels either publish or consume, so these are made when they are needed. */
  #publisher: Publisher | null = null;
  #consumers: Consumers | null = null;
  #transaction: Transaction | null = null;
  /** Notices that follow the answer to the current request. */
  #notices: Method[] | null = null;

  constructor(host: Host, number: number) {
    this.host = host;
    this.number = number;
    this.model = host.client.openChannel(() => this.#report());
  }

  /** It takes no frame meanwhile. */
  get isWaiting(): boolean {
    return this.#state === 'waiting' || this.#state === 'releasing';
  }

  /** Takes a method, header or body frame that has the least size of its type. Malformed ones throw `WireViolation`. */
  onFrame(type: number, bytes: Buffer, from: number, to: number): void {
    const id = type === FRAME.method ? u32At(bytes, from) : NO_METHOD;
    if (this.#state === 'closing') {
      if (id === CLOSE) this.host.output.send(this.number, { name: 'channel.close-ok' });
      else if (id === CLOSE_OK) this.#become('closed');
    } else if (this.#publisher?.expectsContent) this.#publisher.onContent(type, bytes, from, to, this.#transaction);
    else if (type !== FRAME.method) this.fail(new Refusal('UNEXPECTED_FRAME', 'expected method frame, got non method frame instead'), id);
    else if (id === PUBLISH) this.#publishing().onPublish(bytes, from + 4, to);
    else if (id === ACK && to - from === ACK_BYTES) this.#settle(u64At(bytes, from + 4), (bytes[to - 1] & 1) !== 0, ACCEPT, id);
    else {
      this.host.spend(REQUEST_UNITS + Math.floor((to - from) / BYTES_PER_UNIT));
      this.#onMethod(decodeMethod(bytes, from, to));
    }
  }

  /** The next frame of this channel, if any, does not follow directly. */
  onInputEnd(): void {
    this.#publisher?.keepProperties();
  }

  onUncongested(): void {
    this.#consumers?.renewAll();
  }

  /** The client is closing the connection. A request that it has made is still carried out, but not answered. */
  mute(): void {
    this.isOpen = false;
  }

  /** The connection ends, and closes the model's channel together with the others. */
  abandon(): void {
    this.#state = 'closed';
    this.#dropParts();
  }

  send(method: Method): void {
    if (this.isOpen) this.host.output.send(this.number, method);
  }

  notify(notice: Method): void {
    if (this.#state !== 'waiting') this.send(notice);
    else {
      this.#notices ??= [];
      this.#notices.push(notice);
    }
  }

  fail(why: Refusal, cause: number): void {
    if (!this.isOpen) return;
    if (closesConnection(why)) this.host.fail(why, cause);
    else this.#release({ name: 'channel.close', ...closeFields(why, cause) }, 'closing');
  }

  wait<Value>(request: Method, then: (value: Value) => void): Done<Value> {
    const cause = idOf(request.name);
    this.#state = 'waiting';
    return (result) => {
      if (this.#state !== 'waiting') return;
      if (result instanceof Refusal) this.fail(result, cause);
      else then(result);
      for (const notice of this.#notices?.splice(0) ?? []) this.send(notice);
      if (this.#state === 'waiting') this.#become('ready');
    };
  }

  #onMethod(method: Method): void {
    const id = idOf(method.name);
    switch (method.name) {
      case 'channel.open':
        this.fail(new Refusal('CHANNEL_ERROR', "second 'channel.open' seen"), id);
        break;
      case 'channel.close':
        this.#release({ name: 'channel.close-ok' }, 'closed');
        break;
      case 'channel.flow':
        if (method.active) this.send({ name: 'channel.flow-ok', active: true });
        else this.fail(new Refusal('NOT_IMPLEMENTED', 'active=false'), id);
        break;
      case 'access.request':
        this.send({ name: 'access.request-ok', ticket: 1 });
        break;
      case 'basic.qos':
        this.#consuming().onQos(method);
        break;
      case 'basic.consume':
        this.#consuming().onConsume(method);
        break;
      case 'basic.cancel':
        this.#consuming().onCancel(method);
        break;
      case 'basic.cancel-ok':
        // Some clients answer the broker's `basic.cancel`, although it does not ask for that.
        break;
      case 'basic.get':
        this.#consuming().onGet(method);
        break;
      case 'basic.nack':
        this.#settle(Number(method.deliveryTag), method.multiple, method.requeue ? RELEASE : REJECT, id);
        break;
      case 'basic.reject':
        this.#settle(Number(method.deliveryTag), false, method.requeue ? RELEASE_AS_FAILED : REJECT, id);
        break;
      case 'basic.recover':
      case 'basic.recover-async':
        this.#onRecover(method);
        break;
      case 'confirm.select':
        this.#onConfirmSelect(method);
        break;
      case 'tx.select':
      case 'tx.commit':
      case 'tx.rollback':
        this.#onTransaction(method);
        break;
      default:
        if (!onDeclaration(this, method)) this.fail(new Refusal('COMMAND_INVALID', 'unimplemented method'), id);
    }
  }

  #settle(tag: number, isMultiple: boolean, verdict: Verdict, cause: number): void {
    const consumers = this.#consuming();
    const taken = consumers.unacked.take(tag, isMultiple);
    if (taken === null) {
      this.fail(new Refusal('PRECONDITION_FAILED', `unknown delivery tag ${BigInt(tag)}`), cause);
      return;
    }
    this.host.spend(taken.length);
    if (this.#transaction === null) consumers.settle(taken, verdict);
    else this.#transaction.addSettlement(taken, verdict);
  }

  #onRecover(method: Method<'basic.recover' | 'basic.recover-async'>): void {
    if (!method.requeue) {
      this.fail(new Refusal('NOT_IMPLEMENTED', 'requeue=false'), idOf(method.name));
      return;
    }
    // Clients drop the deliveries that they get before the answer, so it goes first.
    if (method.name === 'basic.recover') this.send({ name: 'basic.recover-ok' });
    const consumers = this.#consuming();
    const taken = consumers.unacked.takeAll();
    this.host.spend(taken.length);
    consumers.settle(taken, RELEASE);
  }

  #onConfirmSelect(method: Method<'confirm.select'>): void {
    if (this.#transaction !== null) {
      this.fail(new Refusal('PRECONDITION_FAILED', 'cannot switch from tx to confirm mode'), idOf(method.name));
      return;
    }
    this.#publishing().beginConfirms();
    if (!method.nowait) this.send({ name: 'confirm.select-ok' });
  }

  #onTransaction(method: Method<'tx.select' | 'tx.commit' | 'tx.rollback'>): void {
    const id = idOf(method.name);
    if (method.name === 'tx.select') {
      if (this.#publisher?.confirms) this.fail(new Refusal('PRECONDITION_FAILED', 'cannot switch from confirm to tx mode'), id);
      else {
        this.#transaction ??= new Transaction(this, this.#consuming());
        this.send({ name: 'tx.select-ok' });
      }
    } else if (this.#transaction === null) this.fail(new Refusal('PRECONDITION_FAILED', 'channel is not transactional'), id);
    else if (method.name === 'tx.commit') this.#transaction.commit(this.wait(method, () => this.send({ name: 'tx.commit-ok' })));
    else {
      this.#transaction.rollBack();
      this.send({ name: 'tx.rollback-ok' });
    }
  }

  /** The client learns of the close only when its messages are back in their queues, and its auto-delete queues are gone. */
  #release(last: Method, next: State): void {
    this.#state = 'releasing';
    this.#dropParts();
    this.host.client.closeChannels([this.model], true, () => {
      if (this.#state !== 'releasing') return;
      if (this.host.isRunning) this.host.output.send(this.number, last);
      this.#become(next);
    });
  }

  #dropParts(): void {
    this.isOpen = false;
    this.#publisher?.dropContent();
    this.#transaction?.drop();
    this.#publisher = null;
    this.#consumers = null;
    this.#transaction = null;
  }

  #become(state: State): void {
    this.#state = state;
    this.host.onChannelReady(this.number, state === 'closed');
  }

  #publishing(): Publisher {
    this.#publisher ??= new Publisher(this);
    return this.#publisher;
  }

  #consuming(): Consumers {
    this.#consumers ??= new Consumers(this);
    return this.#consumers;
  }

  #report(): ChannelReport {
    const confirms = this.#publisher?.confirms ?? null;
    return {
      number: this.number,
      prefetch: this.#consumers?.prefetch ?? 0,
      globalPrefetch: this.#consumers?.globalPrefetch ?? 0,
      isConfirming: confirms !== null,
      isTransactional: this.#transaction !== null,
      unconfirmed: confirms?.unconfirmed ?? 0,
      uncommitted: this.#transaction?.uncommitted ?? 0,
    };
  }
}
