import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';

/*
  The hub is the thread that has a node's links to the other nodes. It carries packets between threads, and knows nothing of their contents
  beyond packet.ts.

      shard threads and main <-- one message port each --> hub <-- one TCP connection for each other node --> hub <--> threads

  A *session* is one life of the link between two nodes. Within a session, packets of one thread to another arrive in order and without
  a gap. The link of a node to itself is a session too, which lasts as long as the hub.

  A *pipe* carries packets from one shard thread to another without the hub: a ring within a node, or a TCP connection between nodes. It
  keeps their order, but has none with the hub or with other pipes. cluster/direct-steps.ts says how threads change over.
*/

/** What the hub tells a thread. */
export type HubNotice =
  /** Comes before any packet of the session. A thread that gets a new port hears it for every session that is open. */
  | { readonly kind: 'linked'; readonly node: NodeId; readonly session: number }
  /** No packet of the session follows. */
  | { readonly kind: 'unlinked'; readonly node: NodeId }
  /** The frames of one packet that are meant for this thread. The thread owns the bytes. */
  | { readonly kind: 'packet'; readonly node: NodeId; readonly bytes: Uint8Array }
  /** So many bytes of this thread's packets have left the hub's memory. Credit may be gathered, but comes for every byte. */
  | { readonly kind: 'sent'; readonly node: NodeId; readonly session: number; readonly bytes: number };

/** What a thread tells the hub. */
export type HubRequest =
  /** The hub owns the bytes. It drops the packet unless that session is open. */
  | { readonly kind: 'packet'; readonly node: NodeId; readonly session: number; readonly bytes: Uint8Array }
  /** The thread has dealt with so many bytes of packets. It may keep back less than `READ_CREDIT_BYTES`. */
  | { readonly kind: 'read'; readonly bytes: number }
  /** Ends the session, because the peer sent a bad frame or does not read. A new one follows, also for the link of a node to itself. */
  | { readonly kind: 'reset'; readonly node: NodeId; readonly session: number; readonly why: string };

export const READ_CREDIT_BYTES: number = 256 * 1024;

/** One end of a thread's connection to the hub. The memory of a packet is transferred, so nothing else may use its buffer. */
export interface HubPort {
  /** The main thread has none. */
  readonly pipes?: Pipes;
  post(request: HubRequest): void;
  onNotice(take: (notice: HubNotice) => void): void;
  close(): void;
}

/** The writer makes a pipe, and sends its ticket to the reader through the hub. A method returns null if it can make no pipe now. */
export interface Pipes {
  /** The traffic to one thread from which a pipe is worth its memory. */
  readonly busyBytesPerSecond: number;
  offerRing(thread: number, events: PipeWriterEvents): PipeWriter | null;
  acceptRing(ticket: Uint8Array, events: PipeReaderEvents): PipeReader | null;
  offerSocket(events: PipeWriterEvents): PipeWriter | null;
  /** @param address the host:port of the writer's hub. */
  acceptSocket(address: string, ticket: Uint8Array, events: PipeReaderEvents): PipeReader | null;
}

export interface PipeWriter {
  readonly ticket: Uint8Array;
  /** Whether `send` may be called. */
  readonly isOpen: boolean;
  readonly waitingBytes: number;
  /** The packet is written or copied within the call. */
  send(packet: Uint8Array): void;
  /** Drops the bytes that wait. No event follows. */
  close(): void;
}

/** Events never come within a call to the pipe. A ring is open from the start, and is never lost. */
export interface PipeWriterEvents {
  onOpen(): void;
  /** Fewer bytes wait than before. */
  onSent(): void;
  onLost(): void;
}

export interface PipeReader {
  /** Packets that have been read already still come. */
  setReading(isReading: boolean): void;
  /** No event follows. */
  close(): void;
}

export interface PipeReaderEvents {
  /** The receiver owns the bytes. */
  onPacket(packet: Uint8Array): void;
  onLost(): void;
}

export interface RingMemory {
  readonly ring: SharedArrayBuffer;
  readonly doorbells: Int32Array;
}

/** A thread asks the hub to pass a ring to another thread, or to pass it the connection that will show this name. */
export type PipeRequest =
  | { readonly kind: 'ring'; readonly thread: number; readonly name: string; readonly memory: RingMemory }
  | { readonly kind: 'expect'; readonly name: string };

export type PipeNotice =
  | { readonly kind: 'ring'; readonly name: string; readonly memory: RingMemory }
  | { readonly kind: 'socket'; readonly name: string; readonly descriptor: number };

/** The hub as the main thread sees it. `Port` is a `MessagePort` in the product. */
export interface Hub<Port> {
  /** Starts the thread and opens its port. @returns the host:port that other nodes dial. @throws BrokerError. */
  start(plan: ClusterPlan): Promise<string>;
  /** Nodes or their addresses have changed. Links to nodes that the plan lacks are closed and refused. */
  takePlan(plan: ClusterPlan): void;
  /** Makes the port of a shard thread or of `MAIN_THREAD`. It replaces that thread's earlier port. Packets for a thread without one are dropped. */
  openPort(thread: number): Port;
  /** Set once. The hub's thread was replaced: all ports are dead, and the address may be another. */
  onReplaced: (address: string) => void;
  stop(): Promise<void>;
}
