import type { BrokerEngine } from '../../../src/broker/engine.js';
import type { ConsumerOptions, DeadLetterRouter, QueueMessage, QueueRecord, Queues } from '../../../src/broker/queues/ports.js';
import type { ShardContext } from '../../../src/broker/topics/context.js';
import type { ProtocolEngine } from '../../../src/protocols/ports.js';
import type { OpenProtocol } from '../../../src/runtime/shard/parts.js';
import { type ConnectionOptions, FRAMING } from '../../../src/transport/ports.js';

export const SHARED: ConsumerOptions = { priority: 0, mode: 'shared', acceptsAtOnce: false, holdMsMax: null };

/** The route of a dead letter lists the names of queues, and its key becomes the reason. */
const routeByName: DeadLetterRouter = ({ route, reason, record, priority }) =>
  route.split(',').map((queue) => ({ queue, message: { ...record, key: Buffer.from(reason), priority, ttlMs: null } }));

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
  }

  onOpen(): void {}

  onRows(): void {}

  onTick(): void {
    this.afterTick();
  }

  beginDrain(): void {
    this.isDraining = true;
  }
}
