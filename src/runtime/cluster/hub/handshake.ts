import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { NodeId } from '../../../raft/messages.js';
import { WireViolation } from '../../../wire/violation.js';
import type { ClusterPlan } from '../formation/ports.js';

/*
  How two nodes agree on a format and prove who they are. The token itself is never sent.

    dialler    hello -->               proof -->
    acceptor             <-- hello                <-- proof, then packets         The acceptor may send a refusal instead of either.

    message => "RMQL" kind:u8 length:u16 body                                     Numbers are little-endian.
    hello   => version_min:u16 version_max:u16 from:u32 to:u32 nonce:32 cluster_id:text uuid:text incarnation:text
    proof   => HMAC-SHA256 by the token over the sender's role, both hellos, and the keying material of TLS
    refusal => code:u8
    text    => length:u8 UTF-8

  Later versions may append fields to the hello.
*/
const MAGIC = Buffer.from('RMQL');
const HEAD_BYTES = 7;
const BODY_BYTES_MAX = 1024;
const KIND = { hello: 1, proof: 2, refusal: 3 } as const;
const NONCE_BYTES = 32;
const TEXTS_AT = 12 + NONCE_BYTES;

export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

/** The formats that this build speaks. A link uses the highest one that both nodes have. */
const VERSIONS: VersionRange = { min: 1, max: 1 };

/** The code of a refusal is its index, so new ones are appended. */
const REFUSALS = [
  'the nodes have no link format in common',
  'the nodes belong to different clusters',
  'the address belongs to a different node than the one that was dialled',
  'one node does not know the other as a member',
  'a node id belongs to a node with a different UUID',
  'the nodes have different values of metadata.token',
  'another process with the same data directory is still linked',
] as const;
type Refusal = (typeof REFUSALS)[number];
const [NO_COMMON_VERSION, WRONG_CLUSTER, WRONG_NODE, UNKNOWN_NODE, WRONG_UUID, WRONG_TOKEN, DUPLICATE] = REFUSALS;

interface Hello {
  readonly versions: VersionRange;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly clusterId: string;
  readonly uuid: string;
  readonly incarnation: string;
}

export interface HandshakeOptions {
  /** The plan in force. It may change during the handshake. */
  readonly plan: () => ClusterPlan;
  readonly token: string;
  /** The node that is dialled, or null for the side that accepted the connection. */
  readonly dialled: NodeId | null;
  /** Ties the proofs to this TLS connection, so that they cannot be relayed. Empty without TLS. */
  readonly binding: Uint8Array;
  readonly write: (bytes: Uint8Array) => void;
  readonly versions?: VersionRange;
  /** A random text that tells this hub from that of a copy of its data directory. */
  readonly incarnation?: string;
  /** The acceptor asks this last, about an authenticated node. It returns false while another incarnation has that node's link. */
  readonly claimLink?: (node: NodeId, incarnation: string) => boolean;
}

export type HandshakeOutcome =
  | { readonly kind: 'open'; readonly node: NodeId; readonly rest: Uint8Array }
  /** `isPassing`: it also happens between healthy nodes, while one of them has an older plan or has just restarted. */
  | { readonly kind: 'failed'; readonly why: string; readonly isPassing: boolean };

/** One side of the handshake. It has no socket and no clock. */
export class Handshake {
  readonly #options: HandshakeOptions;
  #pending: Buffer = Buffer.alloc(0);
  /** The bodies of the hellos so far. The dialler's is the first. */
  readonly #hellos: Buffer[] = [];
  #peer: Hello | null = null;

  constructor(options: HandshakeOptions) {
    this.#options = options;
    if (options.dialled !== null) this.#sendHello(options.dialled);
  }

  /** @returns null while more bytes are needed. */
  read(chunk: Uint8Array): HandshakeOutcome | null {
    this.#pending = Buffer.concat([this.#pending, chunk]);
    try {
      while (this.#pending.length >= HEAD_BYTES) {
        const bytes = this.#pending;
        if (!bytes.subarray(0, MAGIC.length).equals(MAGIC))
          throw new WireViolation('the peer does not speak the protocol of cluster links');
        const end = HEAD_BYTES + bytes.readUInt16LE(5);
        if (end > HEAD_BYTES + BODY_BYTES_MAX) throw new WireViolation('a handshake message is too long');
        if (bytes.length < end) break;
        this.#pending = bytes.subarray(end);
        const outcome = this.#onMessage(bytes[4], bytes.subarray(HEAD_BYTES, end));
        if (outcome !== null) return outcome;
      }
      return null;
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      return { kind: 'failed', why: error.message, isPassing: false };
    }
  }

  #onMessage(kind: number, body: Buffer): HandshakeOutcome | null {
    if (kind === KIND.hello && this.#peer === null) return this.#onHello(body);
    if (kind === KIND.proof && this.#peer !== null) return this.#onProof(this.#peer, body);
    if (kind === KIND.refusal && this.#options.dialled !== null) return failure(REFUSALS[body[0]] ?? 'the node refused the connection');
    throw new WireViolation('a handshake message is out of order');
  }

  #onHello(body: Buffer): HandshakeOutcome | null {
    const peer = decodeHello(body);
    const refusal = this.#refusalOf(peer);
    if (refusal !== null) return this.#refuse(refusal);
    this.#peer = peer;
    this.#hellos.push(body);
    if (this.#options.dialled === null) this.#sendHello(peer.from);
    else this.#send(KIND.proof, this.#proofOf('dialler'));
    return null;
  }

  #onProof(peer: Hello, proof: Buffer): HandshakeOutcome {
    const isAcceptor = this.#options.dialled === null;
    const expected = this.#proofOf(isAcceptor ? 'dialler' : 'acceptor');
    // Any program could compute the proof of an empty token.
    const isProven = this.#options.token !== '' && proof.length === expected.length && timingSafeEqual(proof, expected);
    const refusal = isProven ? this.#refusalOf(peer) : WRONG_TOKEN;
    if (refusal !== null) return this.#refuse(refusal);
    if (isAcceptor && this.#options.claimLink?.(peer.from, peer.incarnation) === false) return this.#refuse(DUPLICATE);
    if (isAcceptor) this.#send(KIND.proof, this.#proofOf('acceptor'));
    return { kind: 'open', node: peer.from, rest: this.#pending };
  }

  #refusalOf(peer: Hello): Refusal | null {
    const { dialled, versions = VERSIONS } = this.#options;
    const { clusterId, self, nodes } = this.#options.plan();
    if (Math.max(versions.min, peer.versions.min) > Math.min(versions.max, peer.versions.max)) return NO_COMMON_VERSION;
    if (peer.clusterId !== clusterId) return WRONG_CLUSTER;
    if (peer.to !== self || (dialled === null ? peer.from >= self : peer.from !== dialled)) return WRONG_NODE;
    const known = nodes.find(({ id }) => id === peer.from);
    if (known === undefined || !nodes.some(({ id }) => id === self)) return UNKNOWN_NODE;
    return known.uuid === peer.uuid ? null : WRONG_UUID;
  }

  #refuse(refusal: Refusal): HandshakeOutcome {
    if (this.#options.dialled === null) this.#send(KIND.refusal, Buffer.of(REFUSALS.indexOf(refusal)));
    return failure(refusal);
  }

  #sendHello(to: NodeId): void {
    const { clusterId, self, nodes } = this.#options.plan();
    const uuid = nodes.find(({ id }) => id === self)?.uuid ?? '';
    const { versions = VERSIONS, incarnation = '' } = this.#options;
    const body = encodeHello({ versions, from: self, to, clusterId, uuid, incarnation });
    this.#hellos.push(body);
    this.#send(KIND.hello, body);
  }

  #proofOf(role: 'dialler' | 'acceptor'): Buffer {
    const mac = createHmac('sha256', this.#options.token).update(`robustmq link ${role}\n`);
    for (const hello of this.#hellos) mac.update(messageOf(KIND.hello, hello));
    return mac.update(this.#options.binding).digest();
  }

  #send(kind: number, body: Buffer): void {
    this.#options.write(messageOf(kind, body));
  }
}

function failure(why: string): HandshakeOutcome {
  return { kind: 'failed', why, isPassing: why === UNKNOWN_NODE || why === WRONG_NODE || why === DUPLICATE };
}

function messageOf(kind: number, body: Buffer): Buffer {
  return Buffer.concat([MAGIC, Buffer.of(kind, body.length & 0xff, body.length >> 8), body]);
}

function encodeHello({ versions, from, to, clusterId, uuid, incarnation }: Hello): Buffer {
  const numbers = Buffer.alloc(12);
  numbers.writeUInt16LE(versions.min, 0);
  numbers.writeUInt16LE(versions.max, 2);
  numbers.writeUInt32LE(from, 4);
  numbers.writeUInt32LE(to, 8);
  const texts = [clusterId, uuid, incarnation].flatMap((text) => [Buffer.of(Buffer.byteLength(text)), Buffer.from(text)]);
  return Buffer.concat([numbers, randomBytes(NONCE_BYTES), ...texts]);
}

function decodeHello(body: Buffer): Hello {
  const endOfText = (at: number): number => {
    if (at >= body.length || at + 1 + body[at] > body.length) throw new WireViolation('a hello message is too short');
    return at + 1 + body[at];
  };
  const uuidAt = endOfText(TEXTS_AT);
  const incarnationAt = endOfText(uuidAt);
  return {
    versions: { min: body.readUInt16LE(0), max: body.readUInt16LE(2) },
    from: body.readUInt32LE(4),
    to: body.readUInt32LE(8),
    clusterId: body.toString('utf8', TEXTS_AT + 1, uuidAt),
    uuid: body.toString('utf8', uuidAt + 1, incarnationAt),
    incarnation: body.toString('utf8', incarnationAt + 1, endOfText(incarnationAt)),
  };
}
