import { randomBytes } from 'node:crypto';
import type { FrontKind, FrontRequests } from '../../../broker/core/peers/ports.js';
import type { QueueRecord } from '../../../broker/queues/ports.js';
import type { Message } from '../message/ports.js';
import { messageOf, toQueueMessage } from '../message/record.js';
import type { QueueEntry } from '../topology/ports.js';

export const REPLY_QUEUE = 'amq.rabbitmq.reply-to';
const ADDRESS = /^amq\.rabbitmq\.reply-to\.(\d{1,9})\.[\w-]{22}$/;

/** Without a record it only asks whether the address still has its consumer. */
const REPLY: FrontKind<{ readonly vhostId: number; readonly address: string; readonly record: QueueRecord | null }, boolean> = {
  name: 'amqp-direct-reply',
};

interface Requester {
  readonly vhostId: number;
  take(message: Message): void;
}

export function isReplyAddress(name: string): boolean {
  return name.startsWith(REPLY_QUEUE) && ADDRESS.test(name);
}

/** An address looks like a queue to the wires, but nothing is stored for it. */
export function replyQueue(vhostId: number, name: string): QueueEntry {
  return {
    name,
    vhostId,
    type: 'classic',
    storage: '',
    isDurable: false,
    isExclusive: true,
    isAutoDelete: true,
    arguments: [],
    owner: null,
    policy: null,
    operatorPolicy: null,
    settings: {
      deadLetterExchange: null,
      deadLetterRoutingKey: null,
      consumerTimeoutMs: null,
      hasSingleActiveConsumer: false,
      delayedRetry: null,
    },
  };
}

/** Direct reply-to. An address names the front of its consumer and a secret, and a reply goes straight there, at most once. */
export class DirectReplies {
  /** The bytes of the replies that wait for the busy consumers of this shard. */
  waitingBytes = 0;
  readonly #peers: FrontRequests;
  readonly #requesters = new Map<string, Requester>();

  constructor(peers: FrontRequests) {
    this.#peers = peers;
    peers.serveFront(REPLY, ({ vhostId, address, record }, answer) => {
      const requester = this.#requesters.get(address);
      const isThere = requester?.vhostId === vhostId;
      if (isThere && record !== null) requester.take(messageOf(record));
      answer(isThere);
    });
  }

  /** @returns the new address. */
  open(requester: Requester): string {
    const address = `${REPLY_QUEUE}.${this.#peers.self}.${randomBytes(16).toString('base64url')}`;
    this.#requesters.set(address, requester);
    return address;
  }

  close(address: string): void {
    this.#requesters.delete(address);
  }

  /** @param done gets whether the address has a consumer. */
  send(vhostId: number, address: string, message: Message | null, done: (isThere: boolean) => void): void {
    const front = Number(ADDRESS.exec(address)?.[1]);
    if (!this.#peers.fronts.includes(front)) {
      done(false);
      return;
    }
    const record = message === null ? null : toQueueMessage(message, 0, null);
    this.#peers.askFront(REPLY, front, { vhostId, address, record }, (isThere) => done(isThere === true));
  }
}
