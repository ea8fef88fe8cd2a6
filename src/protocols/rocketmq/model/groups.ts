import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import { sessionKey } from '../../../base/tenant-names.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import { type NameUse, nameUseOf } from '../../../broker/topics/groups/ports.js';
import type { GroupId } from '../../../journal/ports.js';
import type { GroupConfig } from '../groups/group-config.js';
import type { GroupHome } from '../groups/group-home.js';
import type { HomeOperation, ListedGroup } from '../groups/group-homes.js';
import { ASK_HOME, LIST_GROUPS, OTHER_OWNER } from '../groups/group-homes.js';
import type { Member, Membership } from '../groups/members.js';
import { GROUP_CHANGED } from '../groups/members.js';
import type { RocketMqParts } from '../ports.js';
import type { Client, Clients } from './clients.js';
import { quoted, Refusal } from './refusal.js';
import type { Session } from './session.js';
import type { Topic } from './topics.js';

/** A front asks for the settings of a consumer group again when its copy is this old. */
const CONFIG_MS = 1000;
const CONFIGS_MAX = 16_384;
const MEMBERSHIPS_MAX = 1024;

/** All users of `mqadmin` share this consumer group, so it has no owner. */
const TOOLS_GROUP = 'TOOLS_CONSUMER';
/** The operations that only the owner of a group may ask for. */
const INTENTS: Partial<Record<HomeOperation, NameUse['intent']>> = {
  join: 'joins',
  open: 'uses',
  pull: 'uses',
  commit: 'uses',
  lock: 'uses',
  unlock: 'uses',
  configure: 'manages',
  setMode: 'manages',
  delete: 'manages',
  reset: 'manages',
};

type HomeAnswer<Operation extends HomeOperation> = Exclude<ReturnType<GroupHome[Operation]>, 'no-room'>;

/** The consumer groups of all tenants, as a front asks their homes. */
export class Groups {
  readonly #parts: RocketMqParts;
  readonly #clients: Clients;
  /** The key includes the user, because a cached entry skips the check of the group's owner. `atMs` is monotonic time. */
  readonly #configs = new Map<string, { readonly config: GroupConfig; readonly atMs: number }>();

  constructor(parts: RocketMqParts, clients: Clients) {
    this.#parts = parts;
    this.#clients = clients;
    parts.peers.serveFront(GROUP_CHANGED, ([group, numbers]) => {
      for (const number of numbers) {
        const client = clients.byNumber.get(number);
        if (client?.memberships.has(group) === true) client.link.onGroupChanged(client, group);
      }
    });
    parts.peers.onNewLeader({ before: (homes) => this.#rejoin(homes) });
  }

  *ask<Operation extends HomeOperation>(
    { tenant, identity }: Session,
    group: string,
    operation: Operation,
    request: Parameters<GroupHome[Operation]>[0],
  ): Task<HomeAnswer<Operation>> {
    const { peers, journal } = this.#parts;
    const key = sessionKey(tenant, group);
    const home = homeOf(journal, key);
    const intent = group === TOOLS_GROUP ? undefined : INTENTS[operation];
    const action = intent === 'manages' && operation !== 'reset' ? 'delete-group' : 'use-group';
    const use =
      intent === undefined ? null : nameUseOf(identity, action, intent, this.#parts.grantsOf(identity).overrulesOwner(action, group));
    const answer = yield* wait<unknown>((resume) => peers.ask(ASK_HOME, home, [key, operation, request, use], resume));
    if (answer === OTHER_OWNER)
      throw new Refusal('forbidden', `group ${quoted(group)} belongs to another user; sharing it needs a rule for ${action}`);
    // The lane forgets this front's members with its link, so leaving needs no answer.
    if (peers.isDown(home) && operation !== 'leave')
      throw new Refusal('unavailable', `the nodes that store group ${quoted(group)} are unavailable`);
    if (answer === 'no-room') throw new Refusal('busy', `group ${quoted(group)} would exceed a limit of groups, members or offsets`);
    return answer as HomeAnswer<Operation>; // The home has called the method of that name.
  }

  /** The settings of a consumer group, which is created unless it exists. */
  *configOf(session: Session, group: string): Task<GroupConfig> {
    const known = this.#configs.get(configKeyOf(session, group));
    if (known !== undefined && this.#parts.host.clock.monotonicMs() < known.atMs + CONFIG_MS) return known.config;
    return this.#remember(session, group, yield* this.ask(session, group, 'open', null));
  }

  /** Adds the client to a consumer group, or notes what it says now. The caller has checked its rights. */
  *join(client: Client, group: string, membership: Membership): Task<GroupConfig> {
    const { session, memberships } = client;
    if (!this.#clients.byNumber.has(client.number)) throw new Refusal('unknown-client', 'the client has been closed');
    if (!memberships.has(group) && memberships.size >= MEMBERSHIPS_MAX)
      throw new Refusal('busy', `a client is in at most ${MEMBERSHIPS_MAX} consumer groups`);
    memberships.set(group, membership);
    try {
      return this.#remember(session, group, yield* this.ask(session, group, 'join', memberOf(client, membership)));
    } catch (refusal) {
      yield* this.leave(client, group);
      throw refusal;
    }
  }

  *leave(client: Client, group: string): Task<void> {
    if (client.memberships.delete(group)) yield* this.ask(client.session, group, 'leave', client.number);
  }

  /** The groups that the user may see. @param topic only those that have an offset in it. */
  *list(session: Session, topic: Topic | null): Task<ListedGroup[]> {
    const { peers, journal } = this.#parts;
    const listed: ListedGroup[] = [];
    for (const home of journal.allGroups.filter((id) => !journal.isVolatile(id))) {
      const some = yield* wait<readonly ListedGroup[] | null>((resume) =>
        peers.ask(LIST_GROUPS, home, [session.tenant, topic?.stream.topicId ?? null], resume),
      );
      yield;
      for (const one of some ?? []) if (session.may('describe-group', one.group)) listed.push(one);
    }
    return listed;
  }

  #remember(session: Session, group: string, config: GroupConfig): GroupConfig {
    if (this.#configs.size >= CONFIGS_MAX) this.#configs.clear();
    this.#configs.set(configKeyOf(session, group), { config, atMs: this.#parts.host.clock.monotonicMs() });
    return config;
  }

  #rejoin(homes: readonly GroupId[]): void {
    const { peers, journal } = this.#parts;
    for (const client of this.#clients.byNumber.values())
      for (const [group, membership] of client.memberships) {
        const key = sessionKey(client.session.tenant, group);
        const home = homeOf(journal, key);
        if (homes.includes(home)) peers.tell(ASK_HOME, home, [key, 'join', memberOf(client, membership)]);
      }
  }
}

function configKeyOf({ tenant, identity }: Session, group: string): string {
  return `${tenant}\0${group}\0${identity.user}`;
}

function memberOf({ facts, number }: Client, membership: Membership): Member {
  return { ...facts, ...membership, number };
}
