import type { TopicPartition } from './topic-partitions.js';

/** A member, as far as it matters to who gets what. */
export interface Candidate {
  readonly id: string;
  readonly instanceId: string | null;
  /** What it was to have until now. */
  readonly target: ReadonlySet<TopicPartition>;
}

/** Topics that the same members subscribe to. */
export interface Audience<Member> {
  /** The partitions of each, in order. */
  readonly topics: readonly (readonly TopicPartition[])[];
  readonly subscribers: readonly Member[];
}

/** Who gets what. Each partition goes to one subscriber of its topic; members without any may be missing. */
export type Assignor = <Member extends Candidate>(audiences: readonly Audience<Member>[]) => Map<Member, Set<TopicPartition>>;

export type AssignorName = 'uniform' | 'range';
export const ASSIGNORS: Readonly<Record<AssignorName, Assignor>> = { uniform, range };

export function isAssignor(name: string): name is AssignorName {
  return Object.hasOwn(ASSIGNORS, name);
}

/**
 * As many for each as can be, and as few moves as that takes. Whoever has a partition keeps it; then what nobody has goes to those with the least; then those
 * with the most give to those with the least, until no topic has two subscribers that are more than one partition apart.
 */
function uniform<Member extends Candidate>(audiences: readonly Audience<Member>[]): Map<Member, Set<TopicPartition>> {
  const shares = new Map<Member, Set<TopicPartition>>();
  for (const { subscribers } of audiences) for (const member of subscribers) if (!shares.has(member)) shares.set(member, new Set());
  const before = new Map<TopicPartition, Member>();
  for (const member of shares.keys()) for (const partition of member.target) before.set(partition, member);
  const open: TopicPartition[][] = [];
  const divided = audiences.map(({ topics, subscribers }) => {
    const parts = new Map(subscribers.map((member) => [member, { share: shares.get(member) as Set<TopicPartition>, own: [] } as Part]));
    const unowned: TopicPartition[] = [];
    for (const partitions of topics)
      for (const partition of partitions) {
        const owner = before.get(partition);
        const part = owner === undefined ? undefined : parts.get(owner);
        if (part === undefined) unowned.push(partition);
        else take(part, partition);
      }
    open.push(unowned);
    return [...parts.values()];
  });
  for (const [at, among] of divided.entries()) for (const partition of open[at]) take(leastOf(among), partition);
  for (let isLevel = false; !isLevel;) {
    isLevel = true;
    for (const among of divided) if (level(among)) isLevel = false;
  }
  return shares;
}

/** All that a subscriber gets, and what of it is of one audience. */
interface Part {
  readonly share: Set<TopicPartition>;
  readonly own: TopicPartition[];
}

function take({ share, own }: Part, partition: TopicPartition): void {
  share.add(partition);
  own.push(partition);
}

function leastOf(among: readonly Part[]): Part {
  let least = among[0];
  for (const part of among) if (part.share.size < least.share.size) least = part;
  return least;
}

/** @returns whether anything moved. The sum of the squares of all shares falls with each move, so that there is an end. */
function level(among: readonly Part[]): boolean {
  for (let hasMoved = false; ; hasMoved = true) {
    const least = leastOf(among);
    let most = least;
    for (const part of among) if (part.own.length > 0 && part.share.size > most.share.size) most = part;
    if (most.share.size - least.share.size <= 1) return hasMoved;
    const moved = most.own.pop() as TopicPartition;
    most.share.delete(moved);
    take(least, moved);
  }
}

/** Neighbours of each topic together, so that members get the same numbers of topics that they all subscribe to. */
function range<Member extends Candidate>(audiences: readonly Audience<Member>[]): Map<Member, Set<TopicPartition>> {
  const shares = new Map<Member, Set<TopicPartition>>();
  for (const { topics, subscribers } of audiences)
    for (const [at, member] of [...subscribers].sort(byRank).entries()) {
      const share = shares.get(member) ?? new Set();
      shares.set(member, share);
      for (const partitions of topics) {
        const [from, to] = [at, at + 1].map((edge) => startOf(edge, partitions.length, subscribers.length));
        for (let partition = from; partition < to; partition += 1) share.add(partitions[partition]);
      }
    }
  return shares;
}

/** Where the part of a member begins: the first ones have one more if they cannot be equal. */
function startOf(place: number, partitionCount: number, memberCount: number): number {
  return place * Math.floor(partitionCount / memberCount) + Math.min(place, partitionCount % memberCount);
}

/** Static members first, by what stays of them. */
function byRank(a: Candidate, b: Candidate): number {
  if ((a.instanceId === null) !== (b.instanceId === null)) return a.instanceId === null ? 1 : -1;
  return (a.instanceId ?? a.id) < (b.instanceId ?? b.id) ? -1 : 1;
}
