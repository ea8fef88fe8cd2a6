import type { QueueName } from '../../../broker/queues/ports.js';
import type { Vhost } from '../access/ports.js';
import type { Refusal } from '../message/refusal.js';
import type { FieldTable } from '../wire/fields.js';
import type { ExchangeMeter } from './exchange-meter.js';

/*
  Exchanges, queues, bindings and policies. Every shard has a copy, so lookups and routing ask no other thread. A change is answered when it
  is durable and every shard has it. Rights are the caller's business. Entries are immutable.
*/

export interface ExchangeSpec {
  readonly name: string;
  readonly type: string;
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly isInternal: boolean;
  readonly arguments: FieldTable;
}

export interface QueueSpec {
  readonly name: string;
  readonly isDurable: boolean;
  readonly isExclusive: boolean;
  readonly isAutoDelete: boolean;
  readonly arguments: FieldTable;
}

export interface BindingSpec {
  readonly source: string;
  readonly destinationKind: 'queue' | 'exchange';
  readonly destination: string;
  readonly routingKey: string;
  readonly arguments: FieldTable;
}

export interface PolicySpec {
  readonly name: string;
  readonly isOperator: boolean;
  readonly pattern: string;
  readonly applyTo: 'all' | 'exchanges' | 'queues' | 'classic_queues' | 'quorum_queues' | 'streams';
  readonly priority: number;
  readonly definition: PolicyDefinition;
}

/** As in RabbitMQ's JSON. */
export type PolicyDefinition = Readonly<Record<string, unknown>>;

export type QueueType = 'classic' | 'quorum' | 'stream';

/** Identifies a connection among all shards and nodes. Its exclusive queues are deleted when its shard is lost. */
export type OwnerId = string;

/** The settings that follow from a queue's arguments and policies, and that the broker's queue does not apply by itself. */
export interface QueueSettings {
  readonly deadLetterExchange: string | null;
  readonly deadLetterRoutingKey: string | null;
  readonly consumerTimeoutMs: number | null;
  readonly hasSingleActiveConsumer: boolean;
  readonly delayedRetry: { readonly type: 'all' | 'failed' | 'returned'; readonly minMs: number; readonly maxMs: number } | null;
}

export interface QueueEntry extends QueueSpec {
  readonly vhostId: number;
  readonly type: QueueType;
  /** Its name in the broker's queues. A queue that is declared again gets another. A stream has one too, but no such queue. */
  readonly storage: QueueName;
  readonly owner: OwnerId | null;
  /** The users who have declared it (declarers.ts). */
  readonly declaredBy?: string | undefined;
  readonly settings: QueueSettings;
  /** The names of the policies that apply. */
  readonly policy: string | null;
  readonly operatorPolicy: string | null;
  /** Their merged definitions. A stream that was never declared has none. */
  readonly effectivePolicy?: PolicyDefinition;
}

export interface ExchangeEntry extends ExchangeSpec {
  readonly policy: string | null;
}

/** Where a message goes. */
export interface Routing {
  /** Each queue once, streams included. */
  readonly queues: readonly QueueEntry[];
  /** The message has reached `amq.topic`, directly or over bindings, so MQTT subscribers get it too. */
  readonly reachesTopics: boolean;
  /** The exchanges of type `x-delayed-message` that hold the message back, because it has a positive `x-delay`. */
  readonly delayedBy: readonly ExchangeEntry[];
  /** The result depends on the exchange and the keys alone, and holds as long as `Topology.version` does. */
  readonly isCacheable: boolean;
  /** The meters of the exchanges on the way. The caller counts the message when it really sends it. */
  readonly meters?: readonly ExchangeMeter[] | undefined;
  /** Routing would have held the shard for too long, so `queues` is incomplete. A publish is refused for that. */
  readonly isCutShort?: true;
}

/** What routing may look at beside the keys. It is read only if an exchange needs it. */
export interface RoutedMessage {
  readonly headers?: FieldTable | undefined;
  readonly messageId?: string | undefined;
  readonly correlationId?: string | undefined;
  readonly timestamp?: bigint | undefined;
}

export interface VhostView {
  /** Includes the predeclared exchanges. The default exchange has the empty name. */
  exchange(name: string): ExchangeEntry | undefined;
  meterOf(exchange: string): ExchangeMeter | undefined;
  queue(name: string): QueueEntry | undefined;
  exchanges(): Iterable<ExchangeEntry>;
  queues(): Iterable<QueueEntry>;
  policies(): Iterable<PolicySpec>;
  /** The implicit bindings of the default exchange are not listed. */
  bindings(): Iterable<BindingSpec>;
  bindingsFrom(exchange: string): Iterable<BindingSpec>;
  hasBindingsFrom(exchange: string): boolean;
  bindingsTo(kind: 'queue' | 'exchange', name: string): Iterable<BindingSpec>;
  /** @param keys the routing key, then those of CC and BCC. @param isDue the message has waited in this delayed exchange, and passes it. */
  route(exchange: string, keys: readonly string[], message: () => RoutedMessage, isDue?: boolean): Routing;
}

/** `owner` is the connection that asks. Null is an operator, for whom no queue is locked. */
export type Change =
  /** Compares with an exchange of that name, if there is one. */
  | { readonly kind: 'declare-exchange'; readonly exchange: ExchangeSpec }
  | { readonly kind: 'delete-exchange'; readonly name: string; readonly ifUnused: boolean }
  /** Compares likewise. The caller has generated the name if `isServerNamed`. The broker's queue exists when the answer comes. */
  | {
      readonly kind: 'declare-queue';
      readonly queue: QueueSpec;
      readonly isServerNamed: boolean;
      readonly owner: OwnerId | null;
      /** It is stored with a new queue, and is not compared. */
      readonly declaredBy?: string | undefined;
      /** The declarer may read the queue, and is therefore added to the declarers of an existing one. */
      readonly mayRead?: boolean;
    }
  /** Removes the entry with its bindings, and the broker's queue if that still exists. */
  | { readonly kind: 'delete-queue'; readonly storage: QueueName }
  | { readonly kind: 'bind' | 'unbind'; readonly binding: BindingSpec; readonly owner: OwnerId | null }
  /** `expected`: the fields that the stored policy must have, or null if there must be none. */
  | { readonly kind: 'put-policy'; readonly policy: PolicySpec; readonly expected?: Readonly<Record<string, unknown>> | null | undefined }
  | { readonly kind: 'delete-policy'; readonly name: string; readonly isOperator: boolean }
  /** The connection has closed, so its exclusive queues are deleted. */
  | { readonly kind: 'release-owner'; readonly owner: OwnerId };

export interface Topology {
  /** False until this shard has its copy, and while it may have missed a change. Nothing may be looked up or routed meanwhile. */
  readonly isReady: boolean;
  /** Calls back within a turn; within the call if it is ready. */
  whenReady(done: () => void): void;
  /** Routing has used its share of this turn. Further messages wait for a later one. */
  readonly mustYield: boolean;
  /** Raised by every change of this shard's copy. */
  readonly version: number;
  /** A view stays valid, and always shows the current copy. */
  view(vhostId: number): VhostView;
  queueByStorage(storage: QueueName): QueueEntry | undefined;
  newOwner(): OwnerId;
  /**
   * Validates the change and makes it. `unchanged` may come within the call: an equal declaration, or deleting what does not exist. Such an
   * answer can overtake others, so a client waits for one answer before its next change. Only `release-owner` need not wait.
   */
  change(vhost: Vhost, change: Change, done: (result: 'changed' | 'unchanged' | Refusal) => void): void;
  /** The hook runs within a turn, after this shard's copy has changed. */
  onChanged(hook: () => void): void;
}
