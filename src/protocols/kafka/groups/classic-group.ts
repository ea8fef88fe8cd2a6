import { ERROR, type ErrorCode } from '../error-codes.js';
import { hasOtherTopics } from './classic-forms.js';
import {
  type GroupProtocol,
  isOverLimits,
  type JoinAnswer,
  type JoinRequest,
  Member,
  type MemberRow,
  NOTHING,
  type SyncAnswer,
} from './member.js';

export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable';

/** With those who have an id and are to join with it. */
const MEMBERS_MAX = 4096;

export interface GroupOptions {
  /** Between the first member and the first generation: others may come (group.initial.rebalance.delay.ms). */
  readonly firstDelayMs: number;
  readonly newMemberId: (clientId: string) => string;
  /** The members have agreed, or none is left. It comes before any of them is answered. */
  readonly onSettled: (generation: Generation) => void;
}

/** What members have agreed on. */
export interface Generation {
  readonly number: number;
  readonly protocolType: string | null;
  readonly protocol: string | null;
  readonly leader: string | null;
  readonly members: readonly MemberRow[];
}

/*
  One group of the classic protocol. Members divide partitions among themselves; the broker brings them together:

    Empty --join--> PreparingRebalance --all have joined, or time is over--> CompletingRebalance --leader's sync--> Stable
                          ^                                                          |                                |
                          `------------------ a member comes, goes, or wants something else --------------------------'

  Requests that wait for other members are answered by their callbacks. Time is told by `onTick`.
*/
export class ClassicGroup {
  readonly id: string;
  state: GroupState = 'Empty';
  generation = 0;
  protocolType: string | null = null;
  protocol: string | null = null;
  leader: string | null = null;
  readonly members: Map<string, Member> = new Map();
  /** The static members, by instance id. */
  readonly #statics = new Map<string, Member>();
  /** Ids that were given to clients that are to join with them, and until when. */
  readonly #promised = new Map<string, number>();
  readonly #options: GroupOptions;
  /** When the phase of the rebalance is over for who is late. */
  #untilMs = 0;
  /** The first generation: all that come until then are in it, and not beyond that time. */
  #firstUntilMs = 0;

  constructor(id: string, options: GroupOptions) {
    this.id = id;
    this.#options = options;
  }

  /** It has no members and expects none, so time does not change it. */
  get isIdle(): boolean {
    return this.members.size === 0 && this.#promised.size === 0;
  }

  /** After a start. Who is not heard of within its session is gone, as ever. */
  restore({ number, protocolType, protocol, leader, members }: Generation, nowMs: number): void {
    this.state = members.length === 0 ? 'Empty' : 'Stable';
    this.generation = number;
    this.protocolType = protocolType;
    this.protocol = protocol;
    this.leader = leader;
    for (const row of members) {
      const member = new Member(row.id, row);
      member.assignment = row.assignment;
      member.keepAlive(nowMs);
      member.isPresumed = true;
      this.#enter(member);
    }
  }

  /** Takes over the members of a group of KIP-848, who keep their partitions until they have agreed on new ones. */
  adopt(generation: Generation, nowMs: number): void {
    this.restore(generation, nowMs);
    this.#prepare(nowMs);
  }

  join(request: JoinRequest, nowMs: number, answer: (answer: JoinAnswer) => void): void {
    const { memberId, instanceId } = request;
    const fault = this.#faultOfJoin(request);
    if (fault !== ERROR.none) answer(refused(fault, memberId));
    else if (instanceId !== null && memberId === '') this.#joinStatic(request, instanceId, nowMs, answer);
    else if (memberId === '' && request.takesIdFirst) {
      const id = this.#options.newMemberId(request.clientId);
      this.#promised.set(id, nowMs + request.sessionTimeoutMs);
      answer(refused(ERROR.memberIdRequired, id));
    } else if (memberId === '') this.#add(this.#options.newMemberId(request.clientId), request, nowMs, answer);
    else if (this.#promised.delete(memberId)) this.#add(memberId, request, nowMs, answer);
    else this.#joinAgain(request, nowMs, answer);
  }

  sync(
    { memberId, instanceId, generation, protocolType = null, protocol = null }: SyncPlace,
    assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[],
    nowMs: number,
    answer: (answer: SyncAnswer) => void,
  ): void {
    const member = this.members.get(memberId);
    const fault = this.faultOf({ memberId, instanceId, generation });
    if (fault !== ERROR.none || member === undefined) answer(unsynced(fault));
    else if ((protocolType ?? this.protocolType) !== this.protocolType || (protocol ?? this.protocol) !== this.protocol)
      answer(unsynced(ERROR.inconsistentGroupProtocol));
    else if (this.state === 'PreparingRebalance') answer(unsynced(ERROR.rebalanceInProgress));
    else if (this.state === 'Stable') answer(this.#synced(member));
    else {
      member.onSynced?.(unsynced(ERROR.rebalanceInProgress)); // As for joining: answers behind it must not wait for ever.
      member.onSynced = answer;
      member.keepAlive(nowMs);
      if (memberId !== this.leader) return;
      for (const each of this.members.values()) each.assignment = NOTHING;
      for (const { memberId: id, assignment } of assignments) {
        const assigned = this.members.get(id);
        if (assigned !== undefined) assigned.assignment = Uint8Array.from(assignment);
      }
      this.state = 'Stable';
      this.#settle();
      for (const waiting of this.members.values()) this.#answerSync(waiting, this.#synced(waiting), nowMs);
    }
  }

  heartbeat(place: MemberPlace, nowMs: number): ErrorCode {
    const fault = this.faultOf(place);
    const member = this.members.get(place.memberId);
    if (fault !== ERROR.none || member === undefined) return fault;
    member.keepAlive(nowMs);
    return this.state === 'PreparingRebalance' ? ERROR.rebalanceInProgress : ERROR.none;
  }

  /** @param memberId empty: of the static member with this instance id, whoever it is. */
  leave(memberId: string, instanceId: string | null, nowMs: number): ErrorCode {
    if (this.#promised.delete(memberId)) return ERROR.none;
    const known = instanceId === null ? this.members.get(memberId) : this.#statics.get(instanceId);
    if (known === undefined) return ERROR.unknownMemberId;
    if (memberId !== '' && known.id !== memberId) return ERROR.fencedInstanceId;
    this.#remove(known, nowMs);
    return ERROR.none;
  }

  /** Answers every member that waits with this error. The group is not used afterwards. */
  dismiss(errorCode: ErrorCode): void {
    for (const member of this.members.values()) this.#letGo(member, errorCode);
  }

  /** Whether a member may speak for this generation. */
  faultOf({ memberId, instanceId, generation }: MemberPlace): ErrorCode {
    const member = instanceId === null ? this.members.get(memberId) : this.#statics.get(instanceId);
    if (member === undefined) return ERROR.unknownMemberId;
    if (member.id !== memberId) return faultOfOther(member);
    return generation === this.generation ? ERROR.none : ERROR.illegalGeneration;
  }

  onTick(nowMs: number): void {
    for (const [id, untilMs] of this.#promised) if (untilMs <= nowMs) this.#promised.delete(id);
    for (const member of [...this.members.values()]) if (!member.isWaiting && member.aliveUntilMs <= nowMs) this.#remove(member, nowMs);
    if (this.state === 'PreparingRebalance') this.#maybeComplete(nowMs);
    else if (this.state === 'CompletingRebalance' && this.#untilMs <= nowMs) {
      const late = [...this.members.values()].filter(({ onSynced }) => onSynced === null);
      for (const member of late) this.#remove(member, nowMs);
    }
  }

  #faultOfJoin({ memberId, instanceId, protocolType, protocols }: JoinRequest): ErrorCode {
    const known = instanceId === null ? undefined : this.#statics.get(instanceId);
    if (memberId !== '' && known !== undefined && known.id !== memberId) return faultOfOther(known);
    if (memberId !== '' && !this.members.has(memberId) && !this.#promised.has(memberId)) return ERROR.unknownMemberId;
    if (protocolType === '' || protocols.length === 0) return ERROR.inconsistentGroupProtocol;
    if (isOverLimits(protocols)) return ERROR.invalidRequest;
    if (memberId === '' && known === undefined && this.members.size + this.#promised.size >= MEMBERS_MAX) return ERROR.groupMaxSizeReached;
    const others = [...this.members.values()].filter((member) => member.id !== memberId && member !== known);
    if (others.length === 0) return ERROR.none;
    const isOfAll = ({ name }: GroupProtocol): boolean =>
      others.every((member) => member.protocols.some((offered) => offered.name === name));
    return protocolType === this.protocolType && protocols.some(isOfAll) ? ERROR.none : ERROR.inconsistentGroupProtocol;
  }

  #add(id: string, request: JoinRequest, nowMs: number, answer: (answer: JoinAnswer) => void): void {
    const member = new Member(id, request);
    member.onJoined = answer;
    this.#enter(member);
    this.protocolType = request.protocolType;
    if (this.state !== 'PreparingRebalance') this.#prepare(nowMs);
    else if (this.#firstUntilMs > 0) this.#untilMs = Math.min(this.#firstUntilMs, nowMs + this.#options.firstDelayMs);
    this.#maybeComplete(nowMs);
  }

  #joinAgain(request: JoinRequest, nowMs: number, answer: (answer: JoinAnswer) => void): void {
    const member = this.members.get(request.memberId) as Member;
    const isSame = member.offers(request.protocols);
    const mayKeep = this.state === 'CompletingRebalance' || (this.state === 'Stable' && member.id !== this.leader);
    if (mayKeep && isSame) {
      member.keepAlive(nowMs);
      answer(this.#joined(member));
      return;
    }
    member.update(request);
    member.onJoined?.(refused(ERROR.rebalanceInProgress, member.id)); // An earlier request of it, which nobody waits for.
    member.onJoined = answer;
    if (this.state !== 'PreparingRebalance') this.#prepare(nowMs);
    this.#maybeComplete(nowMs);
  }

  /** A static member is back, and gets another id. The others notice nothing, unless it wants other topics or changes the vote on the protocol. */
  #joinStatic(request: JoinRequest, instanceId: string, nowMs: number, answer: (answer: JoinAnswer) => void): void {
    const known = this.#statics.get(instanceId);
    const id = this.#options.newMemberId(request.clientId);
    if (known === undefined) {
      this.#add(id, request, nowMs, answer);
      return;
    }
    this.members.delete(known.id);
    this.#letGo(known, ERROR.fencedInstanceId);
    const member = new Member(id, request);
    member.assignment = known.assignment;
    member.keepAlive(nowMs);
    this.#enter(member);
    const wasLeader = this.leader === known.id;
    if (wasLeader) this.leader = id;
    // The rest of its metadata may differ: a new process owns no partitions yet.
    const wantsOtherTopics = hasOtherTopics(this.protocolType, known.metadataOf(this.protocol), member.metadataOf(this.protocol));
    const isSame = request.protocolType === this.protocolType && this.#electProtocol() === this.protocol && !wantsOtherTopics;
    this.protocolType = request.protocolType;
    if (this.state === 'Stable' && isSame) {
      this.#settle();
      // An older client must not take itself for the leader: it would assign anew, and nobody would ask for it.
      const skips = wasLeader && request.knowsSkipping;
      answer({ ...this.#joined(member), skipsAssignment: skips, ...(wasLeader && !skips ? { leader: known.id, members: [] } : {}) });
      return;
    }
    member.onJoined = answer;
    if (this.state !== 'PreparingRebalance') this.#prepare(nowMs);
    this.#maybeComplete(nowMs);
  }

  #prepare(nowMs: number): void {
    const isFirst = this.state === 'Empty';
    for (const member of this.members.values()) {
      if (this.state === 'CompletingRebalance') member.assignment = NOTHING;
      this.#answerSync(member, unsynced(ERROR.rebalanceInProgress), nowMs);
    }
    this.state = 'PreparingRebalance';
    this.#firstUntilMs = isFirst ? nowMs + this.#rebalanceTimeoutMs() : 0;
    this.#untilMs = nowMs + (isFirst ? Math.min(this.#options.firstDelayMs, this.#rebalanceTimeoutMs()) : this.#rebalanceTimeoutMs());
  }

  #maybeComplete(nowMs: number): void {
    const isOver = this.#untilMs <= nowMs;
    const areAllHere = this.#promised.size === 0 && [...this.members.values()].every(({ onJoined }) => onJoined !== null);
    if (isOver || (areAllHere && this.#firstUntilMs === 0)) this.#complete(nowMs);
  }

  #complete(nowMs: number): void {
    // Static members may come later; others that did not join are gone.
    for (const member of [...this.members.values()])
      if (member.onJoined === null && member.instanceId === null) this.members.delete(member.id);
    const here = [...this.members.values()].filter(({ onJoined }) => onJoined !== null);
    if (here.length === 0 && this.members.size > 0) {
      this.#untilMs = nowMs + this.#rebalanceTimeoutMs();
      return;
    }
    this.generation += 1;
    if (here.length === 0) {
      this.state = 'Empty';
      this.protocol = null;
      this.leader = null;
      this.#settle();
      return;
    }
    if (!here.some(({ id }) => id === this.leader)) this.leader = here[0].id;
    this.protocol = this.#electProtocol();
    this.state = 'CompletingRebalance';
    this.#untilMs = nowMs + this.#rebalanceTimeoutMs();
    for (const member of here) {
      const answer = member.onJoined;
      member.onJoined = null;
      member.keepAlive(nowMs);
      answer?.(this.#joined(member));
    }
  }

  #settle(): void {
    const { generation: number, protocolType, protocol, leader } = this;
    this.#options.onSettled({ number, protocolType, protocol, leader, members: [...this.members.values()].map(({ row }) => row) });
  }

  /** Each votes for the first of its own that all have. */
  #electProtocol(): string | null {
    const members = [...this.members.values()];
    const offers = new Map<string, number>();
    for (const { protocols } of members)
      for (const name of new Set(protocols.map((offered) => offered.name))) offers.set(name, (offers.get(name) ?? 0) + 1);
    const votes = new Map<string, number>();
    for (const { protocols } of members) {
      const choice = protocols.find(({ name }) => offers.get(name) === members.length);
      if (choice !== undefined) votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1);
    }
    return [...votes].sort(([, a], [, b]) => b - a).at(0)?.[0] ?? null;
  }

  #remove(member: Member, nowMs: number): void {
    this.members.delete(member.id);
    if (member.instanceId !== null) this.#statics.delete(member.instanceId);
    this.#letGo(member, ERROR.unknownMemberId);
    if (this.state === 'Stable' || this.state === 'CompletingRebalance') this.#prepare(nowMs);
    if (this.state === 'PreparingRebalance') this.#maybeComplete(nowMs);
  }

  #letGo(member: Member, errorCode: ErrorCode): void {
    member.onJoined?.(refused(errorCode, member.id));
    member.onSynced?.(unsynced(errorCode));
    member.onJoined = null;
    member.onSynced = null;
  }

  #answerSync(member: Member, answer: SyncAnswer, nowMs: number): void {
    const { onSynced } = member;
    if (onSynced === null) return;
    member.onSynced = null;
    member.keepAlive(nowMs);
    onSynced(answer);
  }

  #enter(member: Member): void {
    this.members.set(member.id, member);
    if (member.instanceId !== null) this.#statics.set(member.instanceId, member);
  }

  #rebalanceTimeoutMs(): number {
    return Math.max(0, ...[...this.members.values()].map(({ rebalanceTimeoutMs }) => rebalanceTimeoutMs));
  }

  #joined({ id }: Member): JoinAnswer {
    const { generation, protocolType, protocol } = this;
    const members =
      id === this.leader
        ? [...this.members.values()].map((member) => {
            return { memberId: member.id, instanceId: member.instanceId, metadata: member.metadataOf(protocol) };
          })
        : [];
    return {
      errorCode: ERROR.none,
      generation,
      protocolType,
      protocol,
      leader: this.leader ?? '',
      memberId: id,
      skipsAssignment: false,
      members,
    };
  }

  #synced({ assignment }: Member): SyncAnswer {
    return { errorCode: ERROR.none, protocolType: this.protocolType, protocol: this.protocol, assignment };
  }
}

/** For who has the instance id of a member, and not its id. To be fenced ends a client; one that is not known joins again. */
function faultOfOther({ isPresumed }: Member): ErrorCode {
  return isPresumed ? ERROR.unknownMemberId : ERROR.fencedInstanceId;
}

/** Who speaks. */
export interface MemberPlace {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly generation: number;
}

/** Since version 5 of SyncGroup, a member also says which protocol it believes was chosen. */
export interface SyncPlace extends MemberPlace {
  readonly protocolType?: string | null;
  readonly protocol?: string | null;
}

export function refused(errorCode: ErrorCode, memberId: string): JoinAnswer {
  return { errorCode, generation: -1, protocolType: null, protocol: null, leader: '', memberId, skipsAssignment: false, members: [] };
}

export function unsynced(errorCode: ErrorCode): SyncAnswer {
  return { errorCode, protocolType: null, protocol: null, assignment: NOTHING };
}
