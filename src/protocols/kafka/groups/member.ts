/** A way to divide partitions that a member offers, with what it says for it: opaque to the broker. */
export interface GroupProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

export interface JoinRequest {
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** Empty: it has none yet. */
  readonly memberId: string;
  /** Of a static member, which stays when its connection ends (KIP-345). */
  readonly instanceId: string | null;
  readonly protocolType: string;
  readonly protocols: readonly GroupProtocol[];
  /** The client takes an id first, and joins with it (KIP-394). */
  readonly takesIdFirst: boolean;
  /** The client understands that a leader has nothing to assign (KIP-814). */
  readonly knowsSkipping: boolean;
}

export interface JoinAnswer {
  readonly errorCode: number;
  readonly generation: number;
  readonly protocolType: string | null;
  readonly protocol: string | null;
  readonly leader: string;
  readonly memberId: string;
  readonly skipsAssignment: boolean;
  /** All of them, for the leader alone. */
  readonly members: readonly { readonly memberId: string; readonly instanceId: string | null; readonly metadata: Uint8Array }[];
}

export interface SyncAnswer {
  readonly errorCode: number;
  readonly protocolType: string | null;
  readonly protocol: string | null;
  readonly assignment: Uint8Array;
}

/** A member, as it is stored. */
export interface MemberRow extends MemberFacts {
  readonly id: string;
  readonly assignment: Uint8Array;
}

type MemberFacts = Pick<JoinRequest, 'instanceId' | 'clientId' | 'clientHost' | 'sessionTimeoutMs' | 'rebalanceTimeoutMs' | 'protocols'>;

export const NOTHING: Uint8Array = new Uint8Array(0);

/** The limits of one member. */
const PROTOCOLS_MAX = 32;
const METADATA_BYTES_MAX = 2 ** 20;

export function isOverLimits(protocols: readonly GroupProtocol[]): boolean {
  return protocols.length > PROTOCOLS_MAX || protocols.some(({ metadata }) => metadata.length > METADATA_BYTES_MAX);
}

/** One member of a classic group. */
export class Member {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  sessionTimeoutMs: number;
  rebalanceTimeoutMs: number;
  protocols: readonly GroupProtocol[];
  assignment: Uint8Array = NOTHING;
  /** It is gone if nothing is heard of it until then. */
  aliveUntilMs = 0;
  /** It was stored, and nothing was heard of it since the start. A static one may have got another id in between. */
  isPresumed = false;
  /** It waits for the others. */
  onJoined: ((answer: JoinAnswer) => void) | null = null;
  /** It waits for the leader. */
  onSynced: ((answer: SyncAnswer) => void) | null = null;

  constructor(id: string, request: MemberFacts) {
    this.id = id;
    this.instanceId = request.instanceId;
    this.clientId = request.clientId;
    this.clientHost = request.clientHost;
    this.sessionTimeoutMs = request.sessionTimeoutMs;
    this.rebalanceTimeoutMs = request.rebalanceTimeoutMs;
    this.protocols = request.protocols;
  }

  get isWaiting(): boolean {
    return this.onJoined !== null || this.onSynced !== null;
  }

  get row(): MemberRow {
    const { id, instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols, assignment } = this;
    return { id, instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols, assignment };
  }

  keepAlive(nowMs: number): void {
    this.aliveUntilMs = nowMs + this.sessionTimeoutMs;
    this.isPresumed = false;
  }

  update({ sessionTimeoutMs, rebalanceTimeoutMs, protocols }: JoinRequest): void {
    this.sessionTimeoutMs = sessionTimeoutMs;
    this.rebalanceTimeoutMs = rebalanceTimeoutMs;
    this.protocols = protocols;
  }

  offers(protocols: readonly GroupProtocol[]): boolean {
    if (protocols.length !== this.protocols.length) return false;
    return protocols.every(
      ({ name, metadata }, i) => this.protocols[i].name === name && Buffer.compare(this.protocols[i].metadata, metadata) === 0,
    );
  }

  metadataOf(protocol: string | null): Uint8Array {
    return this.protocols.find(({ name }) => name === protocol)?.metadata ?? NOTHING;
  }
}
