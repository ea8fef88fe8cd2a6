import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { DESCRIBE_GROUPS, HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from '../../../src/protocols/kafka/messages/groups.js';
import type { RequestOf } from '../../../src/protocols/kafka/wire/api.js';
import type { Membership, Speaker } from './groups.js';
import { Diverged, type History } from './history.js';
import { poll, type Side } from './side.js';

const TIMEOUT_MS = 300_000;
const HAS_INSTANCE_ID = 5;

type JoinRequest = RequestOf<typeof JOIN_GROUP>;

interface Member {
  memberId: string;
  readonly instanceId: string | null;
  readonly version: number;
  readonly topic: string;
  readonly protocols: JoinRequest['protocols'];
}

/** A JoinGroup that was sent to both brokers. */
interface Join {
  readonly member: Member;
  /** Waits for both answers and compares them. @returns the error code. */
  readonly finish: () => Promise<number>;
  readonly isAnswered: (side: Side) => boolean;
  /** Waits for the answer of one broker. */
  readonly generationOn: (side: Side) => Promise<number>;
}

/** A group of the classic protocol. Between two steps it is stable or empty; within a rebalance, `probe` runs in each phase. */
export class ClassicGroup implements Membership {
  readonly groupId: string;
  probe: () => Promise<void> = async () => {};
  readonly #history: History;
  #members: Member[] = [];
  #generation = 0;
  #leader = '';
  #protocol: string | null = null;
  #connections = 0;

  constructor(history: History) {
    this.#history = history;
    this.groupId = `${history.prefix}classic`;
  }

  speaker(): Speaker | null {
    const { dice } = this.#history;
    const known = this.#members.filter(({ memberId }) => memberId !== '');
    if (known.length === 0) return null;
    const { memberId, instanceId } = dice.pick(known);
    return {
      groupId: this.groupId,
      memberId: dice.mostly(memberId, 'nobody', ''),
      groupInstanceId: dice.mostly(instanceId, null, 'unknown', 'instance-1'),
      generationIdOrMemberEpoch: dice.mostly(this.#generation, this.#generation - 1, this.#generation + 1, -1),
    };
  }

  /** A new member joins, or a static member comes back from a restart. */
  async join(): Promise<void> {
    const { dice } = this.#history;
    const instanceId = dice.chance(45) ? `instance-${dice.between(1, 2)}` : null;
    const version = dice.version(JOIN_GROUP, instanceId === null ? 0 : HAS_INSTANCE_ID);
    const former = this.#members.find((each) => instanceId !== null && each.instanceId === instanceId);
    const topic = former !== undefined && dice.chance(95) ? former.topic : this.#topic();
    const member = { memberId: '', instanceId, version, topic, protocols: this.#protocols(topic) };
    if (version >= 4 && instanceId === null && (await this.#send(member).finish()) !== ERROR.memberIdRequired) return;
    await this.#change(member);
  }

  /** A member joins again, with the same subscription or another. */
  async rejoin(): Promise<void> {
    const { dice } = this.#history;
    if (this.#members.length === 0) return await this.join();
    const member = dice.pick(this.#members);
    const topic = this.#topic();
    await this.#change(dice.chance(50) ? { ...member } : { ...member, topic, protocols: this.#protocols(topic) });
  }

  /** A JoinGroup that is refused at once. */
  async joinWrongly(): Promise<void> {
    const { dice } = this.#history;
    const faults: Partial<JoinRequest>[] = [
      { groupId: '' },
      { sessionTimeoutMs: 5999 },
      { sessionTimeoutMs: 1_800_001 },
      { memberId: 'nobody' },
      { memberId: 'nobody', groupInstanceId: 'instance-1' },
      { protocols: [] },
      { protocolType: '' },
    ];
    if (this.#members.length > 0) faults.push({ protocolType: 'connect' }, { protocols: [{ name: 'other', metadata: Buffer.of(1) }] });
    const member = { memberId: '', instanceId: null, version: dice.version(JOIN_GROUP), topic: 'a', protocols: this.#protocols('a') };
    await this.#history.ask(JOIN_GROUP, member.version, { ...this.#request(member), ...dice.pick(faults) });
  }

  async heartbeat(): Promise<void> {
    await this.#history.ask(HEARTBEAT, this.#history.dice.version(HEARTBEAT), this.#place());
  }

  /** Only while the group is not waiting for its leader's assignment: the request would wait too. */
  async syncAgain(): Promise<void> {
    const { dice } = this.#history;
    const protocol = { protocolType: dice.mostly('consumer', null, 'connect'), protocolName: dice.mostly(this.#protocol, null, 'other') };
    await this.#history.ask(SYNC_GROUP, dice.version(SYNC_GROUP), { ...this.#place(), ...protocol, assignments: [] });
  }

  async leave(): Promise<void> {
    const { dice } = this.#history;
    const { memberId, groupInstanceId } = this.#place();
    const named = this.#members.filter((each) => each.memberId === memberId || (each.instanceId ?? '') === groupInstanceId);
    // Which of several members succeeds the leader is the broker's choice.
    if (this.#members.length > 2 && named.some((each) => each.memberId === this.#leader)) return;
    const request = { groupId: this.groupId, memberId, members: [{ memberId, groupInstanceId }] };
    const version = dice.version(LEAVE_GROUP);
    const answer = await this.#history.ask(LEAVE_GROUP, version, request);
    if (answer?.errorCode !== ERROR.none || answer.members.some(({ errorCode }) => errorCode !== ERROR.none)) return;
    const isGone = (each: Member): boolean => (memberId === '' ? each.instanceId === groupInstanceId : each.memberId === memberId);
    this.#members = this.#members.filter((each) => !isGone(each));
    if (this.#members.length > 0) await this.#rebalance(null);
  }

  async tearDown(): Promise<void> {
    const members = this.#members.map(({ memberId }) => ({ memberId }));
    await this.#history.onBoth((side) => side.ask(LEAVE_GROUP, 3, { groupId: this.groupId, memberId: '', members }, 'last'));
  }

  /** Sends the member's JoinGroup, and takes the group through the rebalance if that starts one. */
  async #change(member: Member): Promise<void> {
    const isSame = (each: Member): boolean => each.memberId === member.memberId || (each.instanceId ?? '') === member.instanceId;
    const others = this.#members.filter((each) => !isSame(each));
    const join = this.#send(member);
    const former = this.#members.find(isSame);
    const waits = others.length === 0 ? [false, false] : await this.#history.onBoth((side) => this.#isWaiting(side, join));
    const generation = former === undefined ? 0 : this.#generation; // An empty group may have been deleted since.
    this.#history.facts.restartsWithOtherTopic = member.memberId === '' && former !== undefined && former.topic !== member.topic;
    const [ours, theirs] = await this.#history.onBoth(async (side) => ({
      starts: waits[this.#history.sides.indexOf(side)] || (await join.generationOn(side)) > generation,
    }));
    this.#history.check('Rebalance', member.version, this.#request(member), ours, theirs);
    if (ours.starts !== theirs.starts) throw new Diverged();
    if (!waits[1] && (await join.finish()) !== ERROR.none) return;
    this.#members = [...others, member];
    if (waits[1]) await this.#rebalance(join);
    else if (theirs.starts) await this.#assign();
  }

  async #isWaiting(side: Side, join: Join): Promise<boolean> {
    await poll(
      () => side.ask(DESCRIBE_GROUPS, 5, { groups: [this.groupId], includeAuthorizedOperations: false }),
      (answer) => join.isAnswered(side) || answer?.groups[0].groupState === 'PreparingRebalance',
    );
    return !join.isAnswered(side);
  }

  /** @param first the JoinGroup that started the rebalance and is waiting. */
  async #rebalance(first: Join | null): Promise<void> {
    await this.probe();
    if (this.#history.dice.chance(30)) await this.syncAgain();
    const joins = this.#members.map((member) => (member === first?.member ? first : this.#send(member)));
    for (const join of joins) await join.finish();
    await this.#assign();
  }

  async #assign(): Promise<void> {
    const { dice } = this.#history;
    await this.probe();
    const assignments = this.#members
      .filter(() => dice.chance(90))
      .map(({ memberId }) => ({ memberId, assignment: Buffer.from(`${memberId} in ${this.#generation}`) }));
    const syncs = this.#members.map(({ memberId, instanceId }, at) => {
      const version = dice.version(SYNC_GROUP);
      const request = {
        groupId: this.groupId,
        generationId: this.#generation,
        memberId,
        groupInstanceId: instanceId,
        protocolType: 'consumer',
        protocolName: this.#protocol,
        assignments: memberId === this.#leader ? assignments : [],
      };
      return { version, request, answers: this.#history.onBoth((side) => side.ask(SYNC_GROUP, version, request, `sync ${at}`)) };
    });
    for (const { version, request, answers } of syncs) this.#history.check('SyncGroup', version, request, ...(await answers));
  }

  #send(member: Member): Join {
    const request = this.#request(member);
    const answered = new Set<Side>();
    const connection = `join ${this.#connections}`;
    this.#connections += 1;
    const asked = this.#history.sides.map((side) =>
      side.ask(JOIN_GROUP, member.version, request, connection).finally(() => answered.add(side)),
    );
    const finish = async (): Promise<number> => {
      const [ours, theirs] = await Promise.all(asked);
      this.#history.check('JoinGroup', member.version, request, ours, theirs);
      if (theirs === null) throw new Diverged();
      member.memberId = theirs.memberId;
      if (theirs.errorCode !== ERROR.none) return theirs.errorCode;
      this.#generation = theirs.generationId;
      this.#protocol = theirs.protocolName;
      // A static leader that comes back with an old version is told its former id as the leader's.
      const isFormer = this.#members.some((each) => each.memberId === theirs.leader && (each.instanceId ?? '') === member.instanceId);
      this.#leader = isFormer ? member.memberId : theirs.leader;
      return ERROR.none;
    };
    const generationOn = async (side: Side): Promise<number> => (await asked[this.#history.sides.indexOf(side)])?.generationId ?? -1;
    return { member, finish, isAnswered: (side) => answered.has(side), generationOn };
  }

  #request({ memberId, instanceId, protocols }: Member): JoinRequest {
    return {
      groupId: this.groupId,
      sessionTimeoutMs: TIMEOUT_MS,
      rebalanceTimeoutMs: TIMEOUT_MS,
      memberId,
      groupInstanceId: instanceId,
      protocolType: 'consumer',
      protocols,
      reason: null,
    };
  }

  #place(): RequestOf<typeof HEARTBEAT> {
    const speaker = this.speaker();
    if (speaker === null)
      return { groupId: this.#history.dice.mostly(this.groupId, ''), generationId: 1, memberId: 'nobody', groupInstanceId: null };
    const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generationId } = speaker;
    return { groupId, generationId, memberId, groupInstanceId };
  }

  #topic(): string {
    return this.#history.dice.pick(['a', 'a', 'b']);
  }

  /** All members prefer the protocols in the same order, because a tie of votes is the broker's choice. */
  #protocols(name: string): JoinRequest['protocols'] {
    const { dice, prefix } = this.#history;
    const topic = Buffer.from(prefix + name);
    // A consumer's subscription in version 0: one topic, and one byte of user data.
    const metadata = Buffer.concat([Buffer.of(0, 0, 0, 0, 0, 1, 0, topic.length), topic, Buffer.of(0, 0, 0, 1, dice.between(1, 2))]);
    return dice.pick([['range', 'sticky'], ['range', 'sticky'], ['sticky']]).map((protocol) => ({ name: protocol, metadata }));
  }
}
