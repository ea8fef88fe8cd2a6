import type { TrafficTotals, Unroutable } from '../model/traffic.js';

/*
  What operators ask a shard about AMQP, and what it answers. Everything is plain data, because it crosses threads and nodes. Arguments,
  headers and properties have the form of RabbitMQ's management API.
*/

export type JsonTable = Readonly<Record<string, unknown>>;

export interface InVhost {
  readonly tenant: string;
  readonly vhost: string;
}

/** Messages since the queue's leader began, or per second. */
export interface QueueTraffic {
  readonly published: number;
  readonly delivered: number;
  readonly acknowledged: number;
  readonly redelivered?: number | undefined;
}

export interface QueueRow extends InVhost {
  readonly name: string;
  readonly type: string;
  readonly isDurable: boolean;
  readonly isExclusive: boolean;
  readonly isAutoDelete: boolean;
  readonly arguments: JsonTable;
  readonly policy: string | null;
  readonly operatorPolicy: string | null;
  /** What the two policies together say. */
  readonly effectivePolicy: JsonTable;
  /** The figures are null if they were not asked for, or if the queue's leader did not answer. */
  readonly ready: number | null;
  readonly readyBytes: number | null;
  readonly unacknowledged: number | null;
  readonly consumers: number | null;
  /** Also null for a stream. */
  readonly totals: QueueTraffic | null;
  /** The average of the last ten seconds. */
  readonly rates: QueueTraffic | null;
  /** The following figures are absent without `totals`. */
  readonly waitingDeadLetters?: number | undefined;
  readonly unacknowledgedBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
  readonly consumerUtilisation?: number | undefined;
  readonly headTimestamp?: number | null | undefined;
}

export interface ExchangeRow extends InVhost {
  readonly name: string;
  readonly type: string;
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly isInternal: boolean;
  readonly arguments: JsonTable;
  readonly policy: string | null;
}

export interface Binding {
  readonly source: string;
  readonly destinationKind: 'queue' | 'exchange';
  readonly destination: string;
  readonly routingKey: string;
  readonly arguments: JsonTable;
}

export interface BindingRow extends InVhost, Binding {
  /** Tells the bindings between one source and one destination apart. */
  readonly propertiesKey: string;
}

export interface Policy {
  readonly name: string;
  readonly isOperator: boolean;
  readonly pattern: string;
  readonly applyTo: 'all' | 'exchanges' | 'queues' | 'classic_queues' | 'quorum_queues' | 'streams';
  readonly priority: number;
  readonly definition: JsonTable;
}

export interface PolicyRow extends InVhost, Policy {}

/** Names a connection in its own row, and in those of its channels and consumers. */
export interface OfConnection extends InVhost {
  /** `127.0.0.1:50412 -> 127.0.0.1:5672` */
  readonly connection: string;
  /** The name that the client has in `client list`. */
  readonly clientId: string;
  readonly user: string;
  readonly peerHost: string;
  readonly peerPort: number;
  /** Only in a cluster. */
  readonly node?: string | undefined;
}

export interface ConnectionRow extends OfConnection {
  readonly protocol: string;
  readonly state: string;
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  readonly mechanism: string;
  readonly connectedAtMs: number;
  readonly heartbeatSeconds: number;
  readonly frameMax: number;
  readonly channelMax: number;
  readonly channels: number;
  readonly clientProperties: JsonTable;
}

export interface ChannelRow extends OfConnection {
  readonly number: number;
  readonly consumers: number;
  readonly prefetch: number;
  readonly globalPrefetch: number;
  readonly isConfirming: boolean;
  readonly isTransactional: boolean;
  readonly unacknowledged: number;
  readonly unconfirmed: number;
  readonly uncommitted: number;
}

export interface ConsumerRow extends OfConnection {
  readonly queue: string;
  readonly tag: string;
  readonly channel: number;
  readonly prefetch: number;
  readonly isExclusive: boolean;
  readonly isAcknowledging: boolean;
  readonly unacknowledged: number;
  readonly timeoutMs: number | null;
  readonly arguments: JsonTable;
}

export interface ClientTotals extends InVhost {
  readonly connections: number;
  readonly channels: number;
  readonly consumers: number;
  /** Absent if every message has had a route. */
  readonly unroutable?: Unroutable | undefined;
}

/** The figures of one queue, or their sums over several. */
export interface QueueLoad {
  readonly ready: number;
  readonly readyBytes: number;
  readonly held: number;
  readonly heldBytes: number;
  readonly waitingLetters: number;
  readonly bytes: number;
  readonly consumers: number;
}

export interface LedQueue extends QueueLoad {
  readonly vhost: string;
  readonly name: string;
  readonly published: number;
  readonly utilisation: number;
  readonly headTimestamp: number | null;
}

/** The clients of one shard, and the queues that it leads. */
export interface ShardLoad {
  readonly clients: readonly ClientTotals[];
  readonly traffic: Readonly<TrafficTotals>;
  readonly queueCount: number;
  readonly queueSums: QueueLoad;
  readonly queues: readonly LedQueue[];
}

export interface TakenMessage {
  readonly exchange: string;
  readonly routingKey: string;
  readonly isRedelivered: boolean;
  /** The messages that were still ready behind it. */
  readonly remaining: number;
  readonly properties: JsonTable;
  /** The size of the whole body, also if `payload` is cut. */
  readonly bytes: number;
  readonly payload: string;
  readonly encoding: 'text' | 'base64';
}

export interface RouteFindings {
  /** `later`: a delayed exchange holds the message back. */
  readonly verdict: 'yes' | 'later' | 'no';
  readonly queues: readonly string[];
  readonly sentences: readonly string[];
}

/** The rights of one connection on the queue and on the exchange of a name. A right is null if it is granted, else the refusal. */
export interface ConnectionRights {
  readonly protocol: string;
  readonly state: string;
  readonly read: string | null;
  readonly write: string | null;
}

export interface ListAsk {
  /** A pattern, or the name of a vhost. Empty: all. */
  readonly tenant: string;
  /** The key of the last row of the previous page. */
  readonly after: string;
  readonly limit: number;
}

/** Rows in the order of their keys. */
export interface KeyedRows<Row> {
  readonly rows: readonly (readonly [key: string, row: Row])[];
  readonly isCut: boolean;
}

export interface Named {
  /** A tenant, or the name of its vhost. */
  readonly tenant: string;
  readonly name: string;
}

export interface Acting {
  readonly tenant: string;
  /** The user whose permissions apply. Empty: an operator, who has all. */
  readonly user: string;
}

/** Empty fields match everything. */
export interface ConnectionFilter {
  readonly connection: string;
  readonly clientId: string;
  readonly username: string;
}

export interface BindingFilter {
  /** Null: any. */
  readonly source: string | null;
  readonly destinationKind: 'queue' | 'exchange';
  readonly destination: string | null;
}

export interface QueueDeclaration extends Named, Acting {
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly arguments: JsonTable;
}

export interface ExchangeDeclaration extends QueueDeclaration {
  readonly type: string;
  readonly isInternal: boolean;
}

export interface Unbinding extends Acting, Binding {
  /** If it is not empty, it names the binding in place of the routing key and the arguments. */
  readonly propertiesKey: string;
}

export interface Publishing extends Acting {
  readonly exchange: string;
  readonly routingKey: string;
  readonly payload: string;
  readonly encoding: 'text' | 'base64';
  readonly properties: JsonTable;
}

export interface Taking extends Named, Acting {
  readonly count: number;
  /** `requeue-failed` counts towards the delivery limit, and `reject` makes dead letters. */
  readonly mode: 'requeue' | 'requeue-failed' | 'remove' | 'reject';
  readonly encoding: 'auto' | 'base64';
  readonly payloadBytesMax: number | null;
}

export interface Moving extends Named {
  /** Empty: each dead letter returns to the queue in which it last died. */
  readonly target: string;
  /** Null: all that are ready. */
  readonly count: number | null;
}

export interface Moved {
  readonly moved: number;
  readonly remaining: number;
  /** Why the move cannot go on. Null if it is complete, or if another request can continue it. */
  readonly obstacle: string | null;
}

export interface RouteAsk {
  readonly tenant: string;
  readonly exchange: string;
  readonly routingKey: string;
  readonly headers: JsonTable;
}

/** @param refusal the name of an AMQP reply code, such as `NOT_FOUND`. */
export type OperatorReply<Result> = { readonly result: Result } | { readonly refusal: string; readonly text: string };
