import type { GateRefusal } from '../base/entries.js';
import type { Labels } from '../telemetry/metrics/exposition.js';
import type { ShardMetrics } from '../telemetry/metrics/shard-metrics.js';
import type { EventsAsk, NodeEvent } from './questions/events.js';
import type { Role } from './questions/operators.js';
import type { AnyQuestion } from './questions/question.js';

/* What the HTTP admin needs of the node. `runtime/main/admin-access.ts` is it. */

/** One of the things that `/health` looks at. */
export interface HealthCheck {
  /** `/health/checks/<name>` */
  readonly name: string;
  readonly isWell: boolean;
  /** One sentence, for those who may know more. */
  readonly sentence: string;
  /** Whether a load balancer must know: then the node is not ready without it. */
  readonly isNeeded: boolean;
}

/** A sample that does not come from the memory of shards. */
export interface NodeSample {
  readonly name: string;
  readonly kind: 'counter' | 'gauge';
  readonly help: string;
  readonly samples: readonly (readonly [labels: Labels, value: number])[];
}

/** What somebody may do. */
export interface Grant {
  readonly name: string;
  readonly role: Role;
  /** Null: all. */
  readonly tenant: string | null;
  /** Of the password or token: it changes with it, and tells nothing of it. */
  readonly proof: string;
  /** All roles of a person who has several by single sign-on, the highest first. `role` and `tenant` are those of one of them. */
  readonly grants?: readonly Pick<Grant, 'role' | 'tenant'>[];
}

/** Operators and API tokens of the cluster. */
export interface Accounts {
  /** Null, here and below: there is none, or it has ended. */
  operator(name: string): Grant | null;
  token(name: string): Grant | null;
  tokenOf(secret: string): Grant | null;
  /** @throws BrokerError RMQ-1032 if the password is wrong, RMQ-1033 if there were too many wrong ones. */
  signIn(name: string, password: string, address: string): Promise<Grant>;
}

/** The dashboard's sessions of the whole cluster, by the hash of their cookie. Reads use this node's copy of the catalogue. */
export interface SessionTable {
  hasOtherNodes(): boolean;
  get(hash: string): { readonly value: unknown; readonly revision: number } | null;
  hashes(limit: number): readonly string[];
  /**
   * Writes nothing unless the record still has this revision; 0 means that there is none. Resolves when the nodes that can be reached
   * have the change. @throws BrokerError, after which the change may still be applied.
   */
  put(hash: string, value: object, revision: number): Promise<void>;
  /** @throws BrokerError. */
  delete(hashes: readonly string[]): Promise<void>;
}

export interface EventListener {
  /** Whether it may hear of it. */
  isMeant(event: NodeEvent): boolean;
  onEvent(event: NodeEvent): void;
}

export interface Listening {
  /** Who gives it back as `after` misses nothing from here on. */
  readonly id: string;
  /** Tells at once what there was since `after`, and from then on what happens. */
  begin(listener: EventListener): void;
  close(): void;
}

/** What happens on the node. */
export interface NodeEvents {
  /** @throws BrokerError RMQ-1024, RMQ-1033, RMQ-1036. */
  listen(ask: EventsAsk): Promise<Listening>;
}

/** A source to which clients push messages. */
export interface HttpSource {
  readonly id: string;
  readonly token: string;
  readonly isPaused: boolean;
  /** Resolves after the flush. @returns why none was stored; a text if one is invalid. @throws BrokerError. */
  push(
    values: readonly Uint8Array[],
    key: string | null,
    contentType: string | null,
    address: string,
  ): Promise<GateRefusal | string | null>;
}

/** A request to Confluent's registry API. */
export interface RegistryRequest {
  readonly method: string;
  /** The path below /registry, still escaped, with its query. */
  readonly url: string;
  readonly body: string;
  readonly address: string;
  /** It comes from this machine, and not through a proxy. */
  readonly isLocal: boolean;
  /** The operator or token that was recognized. Without one, the caller logs in as a client of the broker. */
  readonly operator: (Grant & { readonly by: string }) | null;
  readonly credentials: { readonly userName: string; readonly password: Uint8Array } | null;
}

export interface RegistryResponse {
  readonly status: number;
  readonly text: string;
}

export interface AdminAccess {
  readonly version: string;
  /** The setting node.advertised_host. */
  readonly publicHost?: string;
  /** The node serves; false again as soon as it is told to stop. */
  readonly isServing: boolean;
  checks(): readonly HealthCheck[];
  /** Why the cluster cannot spare this node now; null if it can. */
  riskOfStopping(): string | null;
  shardMetrics(): readonly ShardMetrics[];
  /** QoS 0 that transports passed over, of all shards. */
  transportDrops(): number;
  nodeSamples(): readonly NodeSample[];
  /** Samples that the shards are asked for, such as those of consumer groups and streams. A shard that hangs delays them only briefly. */
  groupSamples(): Promise<readonly NodeSample[]>;
  readonly accounts: Accounts;
  /** It is absent on a node that has only the role meta. */
  readonly sessions?: SessionTable;
  /** For the audit log. @param error why it was refused, in words; null: signed in. */
  noteSignIn(by: string, error: string | null): void;
  /** Audits a request that its caller lacks the rights for. Absent without an audit log. @param request its operation, or its method and path. */
  noteForbidden?(by: string, request: string, error: string): void;
  /** Whether somebody may sign in with this key, of a link that the node made. Only once. */
  takeKey(key: string): boolean;
  readonly events: NodeEvents;
  /** The bytes of a backup. It is absent on a node that has only the role meta. @param by the caller, for the audit log. */
  backup?(order: string | null, by: string): AsyncIterable<Uint8Array>;
  /** Absent on a node without a broker. @param tenant null is the default tenant. */
  httpSource?(tenant: string | null, name: string): Promise<HttpSource | null>;
  /** Those that there are: the API has a route for each. */
  questions(): Promise<readonly AnyQuestion[]>;
  /** One of them. Plain data. @param by who asks, for the audit log: `http 10.0.0.7`. @throws BrokerError. */
  ask(question: string, ask: unknown, by: string): Promise<object>;
  /** It is absent on a node that has only the role meta. @throws BrokerError. */
  registry?(request: RegistryRequest): Promise<RegistryResponse>;
}
