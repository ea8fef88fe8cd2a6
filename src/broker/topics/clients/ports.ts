/*
  How operators see the clients of a protocol. A protocol implements this once, and its connections then appear in the client list, in
  the details of a client, in search, in `explain`, and in the preview of an access rule. They can also be disconnected.

    every connection               implements `ObservedConnection`, by extending `Connection`
    a protocol without sessions    logs in through admission/ports.ts, and then reports to the `ActivityLog` in `connection.activity`

  The broker itself knows what a session publishes and subscribes to, and the transport counts the bytes of every connection.
*/

export interface ObservedConnection {
  /** The name of the protocol in lower case, such as `mqtt`. */
  readonly protocol: string;
  /** The version as users write it, such as `3.1.1`. Empty if the protocol has none for a whole connection. */
  readonly protocolVersion: string;
  /** The name and version of the client library. Empty if the client did not send them. */
  readonly software: string;
  /** False once the socket is closed, even if requests of the connection are still being served. */
  readonly isOpen: boolean;
}

/** A stream, with the MQTT topics whose messages it holds. Access rules about either apply to it. */
export interface UsedStream {
  readonly name: string;
  readonly isInternal: boolean;
  readonly filters: readonly string[];
}

/** A consumer whose progress only its connection knows, because it belongs to no consumer group. */
export interface OpenConsumer {
  /** The queue that it consumes; null if it reads a stream. */
  readonly queue: string | null;
  unacknowledged(): number;
  /** The next offset in each partition that it reads. */
  positions(): readonly StreamPosition[];
}

export interface StreamPosition {
  readonly topic: string;
  readonly stream: number;
  readonly partition: number;
  readonly offset: number;
}

/** Takes what one connection does. A known name allocates nothing. Times are milliseconds since the epoch. */
export interface ActivityLog {
  wrote(stream: UsedStream, records: number, bytes: number, nowMs: number): void;
  /** Records that the broker refused to write, for lack of rights. */
  refused(stream: UsedStream, records: number, nowMs: number): void;
  /** Report reads without records too: they show that the client waits for the stream. */
  read(stream: UsedStream, records: number, bytes: number, nowMs: number): void;
  /** @param memberName the client id under which the consumer group lists the members of this client. */
  usedGroup(group: string, memberName: string, nowMs: number): void;
  usedTransaction(transactionalId: string, nowMs: number): void;
  wroteExchange(exchange: string, bytes: number, nowMs: number): void;
  refusedExchange(exchange: string, nowMs: number): void;
  /** A message that `wroteExchange` has counted goes on to a stream, or to an MQTT topic. */
  routedToStream(stream: UsedStream, bytes: number, nowMs: number): void;
  routedToTopic(topic: string, qos: 0 | 1, bytes: number, nowMs: number): void;
  /** @param queue empty for messages that pass no queue. @param stream the stream behind the queue, if it has one. */
  readQueue(queue: string, stream: UsedStream | null, messages: number, bytes: number, nowMs: number): void;
  /** The protocol adds each of its consumers while that is open. */
  readonly consumers: Set<OpenConsumer>;
}
