/* What shards tell operators of clients and messages. The admin questions hand it on as it is. */

/** Where a list in some order goes on: behind this key, which had this value. Infinity: it begins. */
export interface PlaceInOrder {
  readonly after: string;
  readonly afterValue: number;
}

/** Numbers by which clients are listed, the largest first. `name`: by tenant and client identifier. */
export type ClientSort =
  'name' | 'messagesInRate' | 'messagesOutRate' | 'bytesInRate' | 'bytesOutRate' | 'queued' | 'inFlight' | 'drops' | 'connectedAtMs';

/** Likewise of sessions. `queued`: what waits for the client, in memory and in the logs. `lastSeen`: the longest offline first. */
export type SessionSort = 'name' | 'queued' | 'drops' | 'behindMs' | 'lastSeen';

/** Empty: all sessions. */
export type SessionStateFilter = '' | 'connected' | 'offline';

/** What a connection sent and got since it began, and per second over the last few. */
export interface ClientTraffic {
  readonly messagesIn: number;
  readonly messagesOut: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly messagesInRate: number;
  readonly messagesOutRate: number;
  readonly bytesInRate: number;
  readonly bytesOutRate: number;
  /** Milliseconds since the epoch when something came from it last, to a tenth of a second. */
  readonly lastActivityAtMs: number;
}

/** A client that is connected. */
export interface ClientFacts extends ClientTraffic {
  /** By which the tables know its session: base/tenant-names.ts. */
  readonly key: string;
  readonly clientId: string;
  readonly tenant: string;
  /** Empty: it gave no name. */
  readonly user: string;
  readonly address: string;
  readonly port: number;
  /** As in the settings: `mqtt.tcp`. */
  readonly listener: string;
  /** 3: MQTT 3.1, 4: 3.1.1, 5: 5.0. */
  readonly version: number;
  /** Milliseconds since the epoch. */
  readonly connectedAtMs: number;
  /** 0: none. */
  readonly keepAliveSeconds: number;
  /** Null: its session never expires. */
  readonly expirySeconds: number | null;
  readonly subscriptions: number;
  /** Messages that wait in memory. */
  readonly queued: number;
  readonly inFlight: number;
  /** Bytes on the way to its socket. */
  readonly outputBytes: number;
  /** It takes less than it is sent. */
  readonly isCongested: boolean;
  /** Messages that its session did not get. */
  readonly drops: number;
}

/** A shared subscription. Members of all shards are known to each of them; what waits, to the one that has the log. */
export interface SharedGroupFacts {
  /** The filter, `$share/...` included, as the broker knows it. */
  readonly key: string;
  readonly group: string;
  readonly filter: string;
  readonly tenant: string;
  readonly strategy: string;
  /** Its messages are kept while nobody can take them. */
  readonly isKept: boolean;
  /** Members, those of them whose session outlives its connection, and those that are on line. */
  readonly members: number;
  readonly durableMembers: number;
  readonly onlineMembers: number;
  /** Messages that nobody has, and that members have in hand: of a shard, or of all. */
  readonly waiting: number;
  readonly inHand: number;
  /** Milliseconds since the epoch when the oldest of them came; 0: there are none, or it cannot be read. */
  readonly oldestAtMs: number;
}

/** A message that waits to be published. */
export interface DelayedFacts {
  readonly id: string;
  readonly tenant: string;
  /** Where it will be published. */
  readonly topic: string;
  /** Client identifier. */
  readonly publisher: string;
  readonly qos: number;
  readonly isRetained: boolean;
  readonly bytes: number;
  /** Milliseconds since the epoch. */
  readonly receivedAtMs: number;
  readonly dueAtMs: number;
  /** The beginning of the payload. Nodes of 0.11 do not send it. */
  readonly payload?: Uint8Array;
}

/* Clients of all protocols. */

export type ConnectedSort = ClientSort | 'refused';

/** Patterns with * and ? that a connection must match; an empty one matches all. */
export interface ClientFilter {
  /** The pattern for the client id. */
  readonly match: string;
  readonly protocol: string;
  readonly user: string;
  readonly address: string;
  readonly tenant: string;
  readonly listener: string;
}

/** A connected client: all connections of one protocol with the same tenant and client id. */
export interface ClientSummary extends ClientTraffic {
  readonly clientId: string;
  readonly protocol: string;
  readonly tenant: string;
  /** The user, address, listener, version and software are those of its oldest connection. The user is empty if it is anonymous. */
  readonly user: string;
  readonly address: string;
  readonly listener: string;
  readonly protocolVersion: string;
  readonly software: string;
  readonly connections: number;
  /** It sent no name, so `clientId` is its address and port. */
  readonly isUnnamed?: boolean | undefined;
  readonly hasOtherUsers: boolean;
  readonly hasOtherAddresses: boolean;
  /** The broker pushes messages to it. Without a session, `queued`, `inFlight` and `drops` are always 0. */
  readonly hasSession: boolean;
  readonly connectedAtMs: number;
  /** Messages that wait for it in memory. */
  readonly queued: number;
  readonly inFlight: number;
  /** Messages for it that were dropped. */
  readonly drops: number;
  /** Messages from it that were refused: MQTT publishes for any reason, and records for lack of rights. */
  readonly refused: number;
}

export interface ConnectionFacts {
  readonly user: string;
  readonly address: string;
  readonly port: number;
  readonly listener: string;
  readonly isEncrypted: boolean;
  readonly software: string;
  readonly shard: number;
  readonly connectedAtMs: number;
  readonly lastActivityAtMs: number;
  /** 0 if the client has none. */
  readonly keepAliveSeconds: number;
  readonly messagesInRate: number;
  readonly messagesOutRate: number;
  /** Bytes that wait for its socket. */
  readonly outputBytes: number;
}

export type UseAction =
  'publish' | 'subscribe' | 'write-stream' | 'read-stream' | 'use-group' | 'use-transaction' | 'write-exchange' | 'read-queue';

/** Something that a client writes, reads or takes part in. */
export interface ClientUse {
  readonly action: UseAction;
  /** The topic, topic filter, stream, exchange, queue, consumer group or transactional id. */
  readonly name: string;
  /** Null unless it is a publish or a subscription. */
  readonly qos: number | null;
  /** Null unless it is a stream, exchange or queue. */
  readonly messagesRate: number | null;
  /** Null for publishes and subscriptions. */
  readonly lastAtMs: number | null;
  /** What the access rules say about it now. */
  readonly access: 'allow' | 'partly' | 'deny';
}

export interface LostUse extends Pick<ClientUse, 'action' | 'name'> {
  /** The subscription stays, but messages of some of its topics are withheld. */
  readonly isPartial: boolean;
}

/** A client that a change of access rules would cut off from something that it uses. */
export interface AffectedClient extends Pick<ClientSummary, 'clientId' | 'protocol' | 'tenant' | 'user' | 'address'> {
  /** The first few. */
  readonly losses: readonly LostUse[];
}

/** What clients publish to a topic, per second over the last 5 to 10 seconds. */
export interface TopicRates {
  readonly messagesRate: number;
  readonly bytesRate: number;
  /** 0 if there was no message lately. */
  readonly lastAtMs: number;
}

export interface TopicClient extends Pick<ClientSummary, 'clientId' | 'protocol'> {
  /** Null if the rate for this topic alone is not known. */
  readonly messagesRate: number | null;
}

/** The queues that a change of access rules would cut off from MQTT topics. */
export interface QueueImpact {
  readonly affected: number;
  /** The first of them, each with a filter that it would lose wholly or in part, and with the users who declared it. */
  readonly items: readonly { readonly queue: string; readonly filter: string; readonly users: readonly string[] }[];
}
