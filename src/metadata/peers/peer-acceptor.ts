import type { ServiceDefinition as Definition, ServerDuplexStream } from '@grpc/grpc-js';
import { status } from '@grpc/grpc-js';
import { NO_NODE, type NodeId } from '../../raft/messages.js';
import { Guest, type GuestHost, type GuestOwner } from './guest.js';
import { EXCHANGE_PATH } from './peer-link.js';
import type { PeerToken } from './peer-token.js';

/** Streams of peers. A cluster has fewer nodes; who has not greeted makes room. */
const GUESTS_MAX = 64;

export type PeerStream = ServerDuplexStream<Buffer, Buffer>;

const identity = (bytes: Buffer): Buffer => bytes;

/** A method of the node's gRPC server, of which only nodes know the frames. */
export const PEER_EXCHANGE: Definition = {
  exchange: {
    path: EXCHANGE_PATH,
    requestStream: true,
    responseStream: true,
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  },
};

export interface PeerAdmission {
  /** A node must present a certificate that TLS has verified. */
  readonly demandsCertificate: boolean;
  readonly token: PeerToken;
  readonly demandsToken: () => boolean;
}

/** Takes the streams of other nodes. */
export class PeerAcceptor implements GuestHost {
  /** Called when the stream of a node has been admitted. */
  onAdmitted: (node: NodeId) => void = () => {};
  readonly #owner: GuestOwner;
  readonly #admission: PeerAdmission;
  readonly #guests = new Set<Guest>();
  /** The streams that end as soon as the token is demanded. */
  readonly #withoutToken = new Set<Guest>();
  readonly #onGuest: () => void;

  /** @param onGuest `onTick` is wanted. */
  constructor(owner: GuestOwner, admission: PeerAdmission, onGuest: () => void) {
    this.#owner = owner;
    this.#admission = admission;
    this.#onGuest = onGuest;
  }

  get guestCount(): number {
    return this.#guests.size;
  }

  guestOf(node: NodeId): Guest | undefined {
    for (const guest of this.#guests) if (guest.nodeId === node) return guest;
    return undefined;
  }

  open(stream: PeerStream): void {
    const guest = new Guest(stream, this.#owner, this);
    // gRPC tells of a certificate only if it was verified.
    if (this.#admission.demandsCertificate && stream.getAuthContext().sslPeerCertificate === undefined) {
      this.#owner.log.warn('metadata.no-certificate', 'a node connected without a certificate', { from: stream.getPeer() });
      guest.turnAway(status.UNAUTHENTICATED, 'nodes must present a certificate');
      return;
    }
    const token = this.#admission.token.check(stream.metadata);
    if (token === 'wrong' || (token === 'missing' && this.#admission.demandsToken())) {
      const fields = { from: stream.getPeer() };
      this.#owner.log.warn('metadata.wrong-token', "a node connected without this node's metadata.token; all nodes need the same", fields);
      guest.turnAway(status.UNAUTHENTICATED, 'nodes must present the cluster token');
      return;
    }
    if (this.#guests.size >= GUESTS_MAX) this.#makeRoom();
    if (this.#guests.size >= GUESTS_MAX) {
      guest.turnAway(status.RESOURCE_EXHAUSTED, 'too many connections from nodes');
      return;
    }
    this.#guests.add(guest);
    if (token === 'missing') this.#withoutToken.add(guest);
    this.#onGuest();
  }

  /** Ends the streams of nodes that are not admitted any more. */
  review(): void {
    if (this.#admission.demandsToken()) for (const guest of [...this.#withoutToken]) guest.leave();
    for (const guest of [...this.#guests]) guest.review();
  }

  onTick(passedMs: number): void {
    for (const guest of this.#guests) guest.onTick(passedMs);
  }

  close(): void {
    for (const guest of [...this.#guests]) guest.leave();
  }

  /** A node has one stream. The one before is dead, though nothing may have told this side so. */
  onGreeted(guest: Guest): void {
    for (const other of [...this.#guests]) if (other !== guest && other.nodeId === guest.nodeId) other.leave();
    this.onAdmitted(guest.nodeId);
  }

  onLeft(guest: Guest): void {
    this.#guests.delete(guest);
    this.#withoutToken.delete(guest);
  }

  #makeRoom(): void {
    for (const guest of this.#guests) {
      if (guest.nodeId !== NO_NODE) continue;
      guest.leave(); // The one that has waited longest.
      return;
    }
  }
}
