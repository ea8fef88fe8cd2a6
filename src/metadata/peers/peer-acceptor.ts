import type { ServiceDefinition as Definition, ServerDuplexStream } from '@grpc/grpc-js';
import { status } from '@grpc/grpc-js';
import { NO_NODE } from '../../raft/messages.js';
import { Guest, type GuestHost, type GuestOwner } from './guest.js';
import { EXCHANGE_PATH } from './peer-link.js';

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

/** Takes the streams of other nodes. */
export class PeerAcceptor implements GuestHost {
  readonly #owner: GuestOwner;
  readonly #demandsCertificate: boolean;
  readonly #guests = new Set<Guest>();
  readonly #onGuest: () => void;

  /** @param demandsCertificate a node has to show one that TLS verified. The same port may serve others without. @param onGuest `onTick` is wanted. */
  constructor(owner: GuestOwner, demandsCertificate: boolean, onGuest: () => void) {
    this.#owner = owner;
    this.#demandsCertificate = demandsCertificate;
    this.#onGuest = onGuest;
  }

  get guestCount(): number {
    return this.#guests.size;
  }

  open(stream: PeerStream): void {
    const guest = new Guest(stream, this.#owner, this);
    // gRPC tells of a certificate only if it was verified.
    if (this.#demandsCertificate && stream.getAuthContext().sslPeerCertificate === undefined) {
      this.#owner.log.warn('metadata.no-certificate', 'a node connected without a certificate', { from: stream.getPeer() });
      guest.turnAway(status.UNAUTHENTICATED, 'nodes must present a certificate');
      return;
    }
    if (this.#guests.size >= GUESTS_MAX) this.#makeRoom();
    if (this.#guests.size >= GUESTS_MAX) {
      guest.turnAway(status.RESOURCE_EXHAUSTED, 'too many connections from nodes');
      return;
    }
    this.#guests.add(guest);
    this.#onGuest();
  }

  /** Ends the streams of nodes that are not admitted any more. */
  review(): void {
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
  }

  onLeft(guest: Guest): void {
    this.#guests.delete(guest);
  }

  #makeRoom(): void {
    for (const guest of this.#guests) {
      if (guest.nodeId !== NO_NODE) continue;
      guest.leave(); // The one that has waited longest.
      return;
    }
  }
}
