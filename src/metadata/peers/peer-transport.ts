import { randomUUID } from 'node:crypto';
import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { ChunkAnswer, RaftTransport, SnapshotChunk } from '../../raft/driver/ports.js';
import type { Message, NodeId } from '../../raft/messages.js';
import { Channels } from '../client/channels.js';
import type { ForwardDone } from './forwards.js';
import { encodeChunk, encodeChunkAnswer, type Hello, type Refusal } from './frames.js';
import type { GuestOwner } from './guest.js';
import { PeerAcceptor } from './peer-acceptor.js';
import { PeerLink } from './peer-link.js';
import { PeerToken } from './peer-token.js';

const TICK_MS = 50;
const CALM_TICK_MS = 500;
/** If a tick is later than this, the process did not run, and the rest does not count as the silence of a peer. */
const LATE_MS_MAX = 150;

/** PEM. Nodes show each other certificates that the same authority signed. */
export interface PeerTls {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer;
  /** The value of `grpc.tls.peer_name`. */
  readonly peerName?: string | undefined;
}

export interface PeerTransportOptions extends GuestOwner {
  /** Told by a peer that it will not have this node. */
  onRefused(peer: NodeId, refusal: Refusal): void;
  onUnreachable(peer: NodeId): void;
  /** The present host:port of this node. */
  ownAddress(): string;
  /** Further addresses at which a peer may be, if it does not answer at that of `setPeers`. */
  fallbackAddresses(peer: NodeId): readonly string[];
  readonly tls: PeerTls | null;
  /** The cluster's token. With the empty text, no other node is admitted. */
  readonly token: string;
  /** False while the cluster may have nodes of a version that sends no token. */
  readonly demandsToken: () => boolean;
  readonly clock: Clock;
  /** A number from 0 to `limit - 1`. */
  readonly drawBelow: (limit: number) => number;
  readonly log: Logger;
}

/** The way between nodes: a stream to each peer, and an acceptor of theirs. */
export class PeerTransport implements RaftTransport {
  readonly acceptor: PeerAcceptor;
  readonly #options: PeerTransportOptions;
  readonly #token: PeerToken;
  readonly #incarnation = randomUUID();
  #channels: Channels;
  readonly #links = new Map<NodeId, PeerLink>();
  /** Runs while there are others. */
  #timer: NodeJS.Timeout | null = null;
  #periodMs = 0;
  #tickedMs = 0;
  #passedMsMax = TICK_MS + LATE_MS_MAX;
  #isClosed = false;

  constructor(options: PeerTransportOptions) {
    const { tls, token, demandsToken } = options;
    this.#options = options;
    this.#channels = tls === null ? new Channels(null) : channelsWith(tls);
    this.#token = new PeerToken(token);
    const admission = { demandsCertificate: tls !== null, token: this.#token, demandsToken };
    const onMessages = (from: NodeId, messages: readonly Message[]): void => {
      // A node that campaigns may not be hearing this one.
      if (messages[0]?.type !== 'pre-vote') this.#links.get(from)?.liveness.onPeerHeard();
      options.onMessages(from, messages);
    };
    this.acceptor = new PeerAcceptor({ ...options, onMessages }, admission, () => this.#keepTicking());
    this.acceptor.onAdmitted = (peer) => this.#links.get(peer)?.onPeerCalled();
  }

  /** Certificates of this node, for connections that begin from now on. */
  renew(tls: PeerTls): void {
    this.#channels = channelsWith(tls);
    for (const link of this.#links.values()) link.channels = this.#channels;
  }

  /** Where the peers are, from now on. Whoever is not among them is left. */
  setPeers(addresses: ReadonlyMap<NodeId, string>): void {
    if (this.#isClosed) return;
    for (const [peer, link] of [...this.#links]) {
      if (addresses.get(peer) === link.address) continue;
      this.#links.delete(peer);
      link.close();
    }
    for (const [peer, address] of addresses) if (!this.#links.has(peer)) this.#links.set(peer, this.#dial(peer, address));
    this.acceptor.review();
  }

  isConnected(peer: NodeId): boolean {
    return this.#links.get(peer)?.isOpen ?? false;
  }

  /** Whether a peer is still deciding if this process is a clone. */
  get isContested(): boolean {
    return [...this.#links.values()].some((link) => link.isContested);
  }

  send(to: NodeId, messages: readonly Message[]): void {
    this.#links.get(to)?.sendMessages(messages);
  }

  sendChunk(to: NodeId, chunk: SnapshotChunk): void {
    this.#links.get(to)?.sendChunk(encodeChunk(chunk));
  }

  sendChunkAnswer(to: NodeId, answer: ChunkAnswer): void {
    this.#links.get(to)?.sendFrame(encodeChunkAnswer(answer));
  }

  /** What is forwarded when it may not comes back as not sent. */
  mayForward(to: NodeId): boolean {
    return this.#links.get(to)?.mayForward ?? false;
  }

  forward(to: NodeId, request: Uint8Array, deadlineMs: number, done: ForwardDone): void {
    const link = this.#links.get(to);
    if (link === undefined) setImmediate(done, 'not-sent');
    else link.forward(request, deadlineMs, done);
    this.#keepTicking();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#rest();
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    this.acceptor.close();
  }

  #dial(peer: NodeId, address: string): PeerLink {
    this.#keepTicking();
    const { drawBelow, clock, log } = this.#options;
    return new PeerLink(peer, address, this.#channels, {
      hello: () => ({ ...this.#options.self(), caller: { to: peer, address: this.#options.ownAddress(), incarnation: this.#incarnation } }),
      addresses: () => {
        const announced = this.acceptor.guestOf(peer)?.caller?.address || address;
        return [...new Set([announced, address, ...this.#options.fallbackAddresses(peer)])];
      },
      token: this.#token,
      admit: (hello: Hello) => this.#options.admit(hello),
      onRefused: (from, refusal) => this.#options.onRefused(from, refusal),
      onUnreachable: (from) => {
        this.#keepTicking();
        this.#options.onUnreachable(from);
      },
      jitter: () => drawBelow(1024) / 1024,
      clock,
      log,
    });
  }

  #keepTicking(periodMs: number = TICK_MS): void {
    if (this.#isClosed || (this.#timer !== null && periodMs === this.#periodMs)) return;
    if (this.#timer === null) this.#tickedMs = this.#options.clock.monotonicMs();
    this.#rest();
    this.#periodMs = periodMs;
    this.#timer = setInterval(() => this.#onTick(), periodMs);
  }

  #rest(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  #onTick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const passedMs = Math.min(this.#passedMsMax, nowMs - this.#tickedMs);
    this.#tickedMs = nowMs;
    const links = [...this.#links.values()];
    for (const link of links) link.onTick(passedMs);
    this.acceptor.onTick(passedMs);
    if (this.#links.size + this.acceptor.guestCount === 0) this.#rest();
    else this.#keepTicking(links.every(({ isCalm }) => isCalm) ? CALM_TICK_MS : TICK_MS);
    this.#passedMsMax = this.#periodMs + LATE_MS_MAX;
  }
}

function channelsWith({ cert, key, ca, peerName }: PeerTls): Channels {
  return new Channels({ ca, peerName, own: { cert, key } });
}
