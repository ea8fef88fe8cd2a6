import type { BrokerEngine } from '../../../src/broker/engine.js';
import type { QueueAdmin } from '../../../src/broker/queues/admin/ports.js';
import type { ConsumerOptions, DeadLetterRouter, QueueMessage, QueueRecord, Queues } from '../../../src/broker/queues/ports.js';
import type { ShardContext } from '../../../src/broker/topics/context.js';
import type { ProtocolEngine } from '../../../src/protocols/ports.js';
import type { OpenProtocol } from '../../../src/runtime/serving/shard/parts.js';
import { type ConnectionOptions, FRAMING } from '../../../src/transport/ports.js';

export const SHARED: ConsumerOptions = { priority: 0, mode: 'shared', acceptsAtOnce: false, holdMsMax: null };
/** With this route, the key of each dead letter names its queues. */
export const BY_KEY = 'by key';

/** The route of a dead letter lists the names of queues, and its key becomes the reason. */
const routeByName: DeadLetterRouter = ({ route, reason, record, priority, isGuaranteed }) => {
  const names = route === BY_KEY ? Buffer.from(record.key).toString() : route;
  if (names === '') return 'no-route';
  const message = { ...record, key: Buffer.from(reason), priority, ttlMs: null };
  return { queues: names.split(',').map((queue) => ({ queue, message, limit: isGuaranteed ? { bytesMax: null } : undefined })) };
};

export function messageOf(text: string, more: Partial<QueueMessage> = {}): QueueMessage {
  return { key: new Uint8Array(0), headers: null, value: Buffer.from(text), priority: 0, ttlMs: null, ...more };
}

export function textOf({ value }: QueueRecord): string {
  return Buffer.from(value).toString();
}

/** A protocol without connections. It takes over the queues of its shard, so that tests can use their port. */
export class QueueEngine implements ProtocolEngine {
  readonly name: string;
  readonly connectionOptions: ConnectionOptions = {
    framing: FRAMING.u32be,
    frameBytesMax: 64,
    gated: false,
    highMarkBytes: 2,
    lowMarkBytes: 1,
    outputBytesMax: 4,
  };
  readonly connectionCount = 0;
  readonly context: ShardContext;
  readonly queues: Queues;
  readonly admin: QueueAdmin;
  readonly amqp: Parameters<OpenProtocol>[2];
  isDraining = false;
  onReleased = (): void => {};
  afterTick = (): void => {};

  constructor({ context, queues }: BrokerEngine, opened: Parameters<OpenProtocol>[2], name = 'queues') {
    this.name = name;
    this.amqp = opened;
    this.context = context;
    this.queues = queues;
    queues.routeDeadLetter = routeByName;
    this.admin = queues.admin;
    queues.admin.reader = {
      timestampOf: (record) => Number(textOf(record)) || null,
      routeMove: ({ route }, { key, headers, value }) => ({ queue: route, message: { key, headers, value, priority: 0, ttlMs: null } }),
    };
  }

  onOpen(): void {}

  onRows(): void {}

  onTick(): void {
    this.afterTick();
  }

  beginDrain(): void {
    this.isDraining = true;
  }

  sendAway(): void {}
}
