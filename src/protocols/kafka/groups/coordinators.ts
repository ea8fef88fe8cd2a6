import { askAll } from '../../../base/ask-all.js';
import { assert } from '../../../base/assert.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import type { ShareHomes, ShareSettings } from '../../../broker/queues/shares/ports.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { ConsumerGroups, GroupView, NameUse, OffsetsOfShard } from '../../../broker/topics/groups/ports.js';
import type { Streams } from '../../../broker/topics/streams/ports.js';
import type { GroupId } from '../../../journal/ports.js';
import { Coordinator } from './coordinator.js';
import { ADMIT_TO_GROUP } from './own-names.js';
import { TopicPatterns } from './topic-patterns.js';

/** The limit of a shard. Groups that have only offsets count too. */
const GROUPS_MAX = 100_000;
const RECOUNT_EVERY_MS = 1000;

/** The group coordinators of this shard: one for each log group on the disk that it leads. Consumer groups are named by their session key. */
export class Coordinators implements ConsumerGroups, ShareHomes {
  /** Set by the engine: transactional ids go with their tenant too. */
  transactionalIds: Pick<ConsumerGroups, 'forgetTenants' | 'forgetPredecessors'> | null = null;
  readonly topics: Streams;
  readonly patterns: TopicPatterns;
  readonly offsets: OffsetsOfShard;
  readonly groupsMax: number;
  readonly byHome: ReadonlyMap<GroupId, Coordinator>;
  readonly #context: ShardContext;
  /** The last count of the groups, plus those that were admitted since. They are counted again when it reaches the limit. */
  #groupsAtMost = Number.POSITIVE_INFINITY;
  #recountAtMs = 0;

  constructor(context: ShardContext, topics: Streams, groupsMax: number = GROUPS_MAX) {
    const { journal, leadership } = context;
    this.#context = context;
    this.topics = topics;
    this.patterns = new TopicPatterns(topics);
    this.groupsMax = groupsMax;
    const byHome = leadership.add((log) => new Coordinator(context, log, topics, () => this.#admitGroup()), 'on-disk');
    this.byHome = byHome;
    context.peers.serve(ADMIT_TO_GROUP, ([id, use], call) => call.answer(this.admit(id, use)));
    this.offsets = {
      isHere: (id) => byHome.has(homeOf(journal, id)),
      commit: (id, ...offset) => this.of(id).offsets.commit(id, ...offset),
      find: (id, topicId, partition) => this.of(id).offsets.find(id, topicId, partition),
      topicsOf: (id) => this.of(id).offsets.topicsOf(id),
      partitionsOf: (id, topicId) => this.of(id).offsets.partitionsOf(id, topicId),
      get size(): number {
        return [...byHome.values()].reduce((sum, { offsets }) => sum + offsets.size, 0);
      },
    };
  }

  /** Some groups may have members from before the start, whose sessions end whether a client comes or not. */
  get hasGroups(): boolean {
    for (const { hasGroups } of this.byHome.values()) if (hasGroups) return true;
    return false;
  }

  /** The group's coordinator of this moment. Do not keep it beyond the turn, because its lead may end. */
  of(id: string): Coordinator {
    const coordinator = this.byHome.get(homeOf(this.#context.journal, id));
    assert(coordinator !== undefined, 'a request about a group goes to the leader of its home');
    return coordinator;
  }

  ids(): Set<string> {
    return new Set([...this.byHome.values()].flatMap((coordinator) => [...coordinator.ids()]));
  }

  has(id: string): boolean {
    return this.offsets.isHere(id) && this.of(id).has(id);
  }

  admit(id: string, use: NameUse): boolean {
    return this.of(id).owners.admit(id, use);
  }

  view(id: string): GroupView {
    return this.of(id).view(id);
  }

  shareSettingsOf(id: string): ShareSettings | null {
    const { shares, shareConfigs } = this.of(id);
    return shares.get(id) === undefined ? null : shareConfigs.settingsOf(id);
  }

  /** The groups that have settings. They need not exist. */
  configuredIds(): string[] {
    return [...this.byHome.values()].flatMap(({ shareConfigs }) => shareConfigs.keys());
  }

  forget(id: string): boolean {
    return this.of(id).forget(id);
  }

  forgetTenants(isGone: (tenant: string) => boolean): void {
    for (const coordinator of this.byHome.values()) coordinator.forgetTenants(isGone);
    this.transactionalIds?.forgetTenants(isGone);
  }

  forgetPredecessors(): void {
    for (const coordinator of this.byHome.values()) coordinator.forgetPredecessors();
    this.transactionalIds?.forgetPredecessors();
  }

  whenCommitted(ids: readonly string[], done: (isCommitted: boolean) => void): void {
    const coordinators = new Set(ids.map((id) => this.of(id)));
    let areAllCommitted = true;
    const awaitCommit = (coordinator: Coordinator, settle: () => void): void =>
      coordinator.whenCommitted((isCommitted) => {
        areAllCommitted &&= isCommitted;
        settle();
      });
    askAll(coordinators, awaitCommit, () => done(areAllCommitted));
  }

  onTick(): void {
    for (const coordinator of this.byHome.values()) coordinator.onTick();
    this.patterns.onTick(this.#context.clock.monotonicMs());
  }

  /** Whether one more group may be created. It counts from now on. */
  #admitGroup(): boolean {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#groupsAtMost >= this.groupsMax && nowMs >= this.#recountAtMs) {
      this.#groupsAtMost = this.ids().size;
      this.#recountAtMs = nowMs + RECOUNT_EVERY_MS;
    }
    if (this.#groupsAtMost >= this.groupsMax) return false;
    this.#groupsAtMost += 1;
    return true;
  }
}
