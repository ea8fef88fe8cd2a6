import { assert } from '../../../base/assert.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import { answerWhenCommitted } from '../../../broker/core/leadership/ports.js';
import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { GroupMember, GroupView, GuestGroups, NameUse } from '../../../broker/topics/groups/ports.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { RocketMqParts } from '../ports.js';
import type { GroupConfig } from './group-config.js';
import { configOfRow, GROUP_TABLE, GroupHome } from './group-home.js';
import { Members } from './members.js';
import { QueueLocks } from './queue-locks.js';

export type HomeOperation = keyof GroupHome;

export interface ListedGroup {
  readonly group: string;
  readonly config: GroupConfig;
}

export const ASK_HOME: RequestKind<readonly [key: string, operation: HomeOperation, request: unknown, use?: NameUse | null], unknown> = {
  name: 'rocketmq-group',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** The answer to `ASK_HOME` if the group belongs to another user. */
export const OTHER_OWNER = 'other-owner';

/** With a topic id, only the groups that have an offset in that topic. */
export const LIST_GROUPS: RequestKind<readonly [tenant: string, topicId: string | null], readonly ListedGroup[]> = {
  name: 'rocketmq-list-groups',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** Their answers promise nothing durable. */
const UNCOMMITTED: ReadonlySet<HomeOperation> = new Set(['pull', 'leave', 'describe']);

/** Serves the consumer groups whose homes this shard leads, and shows them to operators beside Kafka's. */
export class GroupHomes implements GuestGroups {
  readonly #members: Members;
  readonly #locks: ReadonlyMap<GroupId, QueueLocks>;

  constructor(parts: RocketMqParts) {
    const { peers, leads, host } = parts;
    const members = new Members(peers);
    this.#members = members;
    this.#locks = leads.add((log) => new QueueLocks(log, host.clock), 'on-disk');
    peers.serve(ASK_HOME, ([key, operation, request, use = null], call) => {
      if (use !== null && !parts.consumerGroups().admit(key, use)) return call.answer(OTHER_OWNER);
      const { log, from: front } = call;
      const locks = this.#locks.get(log.id);
      assert(locks !== undefined, 'a home is a log group on the disk');
      const home = new GroupHome({ members, locks, groups: parts.consumerGroups(), log, front, nowMs: host.clock.nowMs() }, key);
      const answer = home[operation](request as never); // `Groups.ask` ties the request to its operation.
      if (UNCOMMITTED.has(operation)) call.answer(answer);
      else answerWhenCommitted(leads, call, answer);
    });
    peers.serve(LIST_GROUPS, ([wanted, topicId], call) => {
      const listed: ListedGroup[] = [];
      for (const [key, row] of call.log.table(GROUP_TABLE).entries()) {
        const { tenant, clientId: group } = splitSessionKey(key);
        if (tenant === wanted && (topicId === null || parts.consumerGroups().offsets.topicsOf(key).includes(topicId)))
          listed.push({ group, config: configOfRow(row) });
      }
      answerWhenCommitted(leads, call, listed);
    });
  }

  idsIn(home: GroupLog): Iterable<string> {
    return Array.from(home.table(GROUP_TABLE).entries(), ([key]) => key);
  }

  has(home: GroupLog, id: string): boolean {
    return home.table(GROUP_TABLE).get(id) !== undefined;
  }

  forget(home: GroupLog, id: string): void {
    if (this.has(home, id)) home.table(GROUP_TABLE).delete(id);
  }

  view(id: string): GroupView {
    const members = this.#members.of(id);
    const listed = (): GroupMember[] => {
      const pulled = Map.groupBy([...(this.#members.groups.get(id)?.pullers ?? [])], ([, clientId]) => clientId);
      return members.map(({ clientId, address }) => ({
        memberId: clientId,
        instanceId: '',
        clientId,
        address: address.slice(0, address.lastIndexOf(':')),
        partitions: (visit) => {
          for (const [stream, queue] of (pulled.get(clientId) ?? []).map(([key]) => key.split(' '))) visit(stream, Number(queue));
        },
      }));
    };
    const state = members.length > 0 ? 'Stable' : 'Empty';
    return { type: 'classic', state, protocolType: 'rocketmq', protocol: '', memberCount: members.length, members: listed };
  }

  onTick(): void {
    this.#members.onTick();
    for (const locks of this.#locks.values()) locks.expire();
  }
}
