import { type Channel, Connection } from './client.js';
import { bits, type Method, type MethodName, type Table, type Value } from './frames.js';
import type { QueuePlan } from './plan.js';

/** A connection that is opened again after it was closed. */
export class Line {
  readonly #port: number;
  #connection: Promise<Connection> | null = null;

  constructor(port: number) {
    this.#port = port;
  }

  async openChannel(): Promise<Channel> {
    const known = this.#connection;
    if ((known === null || !(await known).isOpen) && known === this.#connection) this.#connection = Connection.open(this.#port);
    return (await (this.#connection as Promise<Connection>)).openChannel();
  }

  async close(): Promise<void> {
    await (await this.#connection)?.close();
  }
}

export interface Delivery {
  readonly tag: number;
  readonly queue: QueuePlan;
  /** The tag of the consumer. Each basic.get counts as a consumer of its own. */
  readonly holder: string;
}

export interface Subscription {
  readonly tag: string;
  readonly queue: QueuePlan;
  readonly noAck: boolean;
}

function show(value: unknown): string {
  return JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? `${each}L` : each));
}

/**
  One channel of a history, with what it has said and heard in the current step. It has one consumer at most, because the delivery tags
  of two would depend on which queue is faster.
*/
export class Actor {
  readonly name: string;
  readonly line: Line;
  readonly mode: 'plain' | 'confirm' | 'tx';
  said: string[] = [];
  heard: string[] = [];
  consumer: Subscription | null = null;
  /** The queue of a basic.get that wants an acknowledgement and has no answer yet. */
  getting: QueuePlan | null = null;
  unacked: Delivery[] = [];
  /** Settled in the open transaction. */
  uncommitted: Delivery[] = [];
  /** What became of each publish since the last step, by its sequence number. */
  readonly confirms: Map<number, string> = new Map();
  #published = 0;
  #channel: Channel | null = null;

  constructor(name: string, line: Line, mode: Actor['mode']) {
    this.name = name;
    this.line = line;
    this.mode = mode;
  }

  get isOpen(): boolean {
    return this.#channel?.isOpen === true;
  }

  get awaitsConfirms(): boolean {
    return this.isOpen && [...this.confirms.values()].includes('');
  }

  async call(name: MethodName, ...values: readonly Value[]): Promise<Method> {
    await this.send(name, ...values);
    return (this.#channel as Channel).next(name);
  }

  async send(name: MethodName, ...values: readonly Value[]): Promise<void> {
    const channel = this.#channel?.isOpen ? this.#channel : await this.#open();
    this.said.push(`${name} ${values.map(show).join(' ')}`);
    channel.send(name, ...values);
  }

  async publish(exchange: string, key: string, flags: number, properties: Table, body: string): Promise<void> {
    await this.send('basic.publish', 0, exchange, key, flags);
    this.said.push(`<${body.slice(0, 24)}> ${show(properties)}`);
    this.#channel?.sendContent(properties, body);
    if (this.mode === 'confirm') this.confirms.set(++this.#published, '');
  }

  /** Waits until the server has processed what the channel has sent. */
  async roundTrip(): Promise<void> {
    if (this.isOpen) await this.#channel?.call('exchange.declare', 0, 'amq.fanout', 'fanout', bits(true), {});
  }

  async #open(): Promise<Channel> {
    const channel = await this.line.openChannel();
    if (this.mode === 'confirm') await channel.call('confirm.select', 0);
    if (this.mode === 'tx') await channel.call('tx.select');
    channel.onMethod = (method) => this.#onMethod(method);
    this.#channel = channel;
    this.#published = 0;
    return channel;
  }

  #onMethod({ name, fields, content }: Method): void {
    // Round trips are no part of the history. A refused declaration shows as a close.
    if (name === 'exchange.declare-ok') return;
    if (name === 'basic.ack' || name === 'basic.nack') {
      this.#onConfirm(name, Number(fields[0]), (Number(fields[1]) & 1) === 1);
      return;
    }
    this.heard.push(`${name} ${fields.map(show).join(' ')} ${content}`.trim());
    if (name === 'basic.deliver' && this.consumer?.noAck === false)
      this.unacked.push({ tag: Number(fields[1]), queue: this.consumer.queue, holder: this.consumer.tag });
    if (name === 'basic.get-ok' && this.getting !== null)
      this.unacked.push({ tag: Number(fields[0]), queue: this.getting, holder: `${fields[0]}` });
    if (name.startsWith('basic.cancel') && fields[0] === this.consumer?.tag) this.consumer = null;
    if (name.includes('.close')) {
      this.consumer = null;
      this.unacked = [];
      this.uncommitted = [];
    }
  }

  /** A server may confirm in any order and in any grouping, but each message only once. */
  #onConfirm(name: string, last: number, multiple: boolean): void {
    if (this.confirms.get(last) !== '') this.heard.push(`unexpected ${name} ${last}`);
    for (const [number, outcome] of this.confirms)
      if (outcome === '' && (number === last || (multiple && number < last))) this.confirms.set(number, name);
  }
}
