import { askAll } from '../../../base/ask-all.js';
import { sessionKey, splitSessionKey } from '../../../base/tenant-names.js';
import { answerWhenCommitted, homeOf } from '../../../broker/core/leadership/ports.js';
import type { RequestKind } from '../../../broker/core/peers/ports.js';
import { whenTurnAllows } from '../../../broker/core/turn-budget.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import type { NameUse } from '../../../broker/topics/groups/ports.js';
import type { ConfigChange } from '../../../broker/topics/streams/ports.js';
import { mayDescribeGroup, mayManage } from '../../../broker/topics/streams/rights.js';
import type { GroupId } from '../../../journal/ports.js';
import { DONE, type Outcome, refusal } from '../answers/topic-changes.js';
import type { ShownSetting } from '../answers/topic-settings.js';
import type { Client } from '../client.js';
import { ERROR } from '../error-codes.js';
import type { Coordinators } from '../groups/coordinators.js';
import { OTHER_OWNER, useOf } from '../groups/own-names.js';
import type { KafkaContext } from '../route.js';
import type { Sliced } from '../slices.js';
import { type ConfigValues, faultOfChange, GROUP_SETTINGS } from './share-configs.js';

/* Clients send requests about the settings of groups to any broker, which asks the home of each group. */

export interface GroupConfigChange {
  readonly configs: readonly ConfigChange[];
  readonly replacesAll: boolean;
  readonly isDryRun: boolean;
}

interface Changed {
  readonly fault: string | null;
  /** The partitions whose leaders have a copy of the settings. */
  readonly partitions: readonly (readonly [topicId: string, partition: number])[];
}

const POLICY = { whenLeadEnds: 'ask-again', failsWhenDown: true } as const;
const READ_CONFIGS: RequestKind<string, ConfigValues> = { name: 'share-configs', ...POLICY };
const CHANGE_CONFIGS: RequestKind<GroupConfigChange & { readonly key: string; readonly use?: NameUse }, Changed | 'other-owner'> = {
  name: 'share-configure',
  ...POLICY,
};
/** Lists the groups of a tenant that have settings, in all log groups of one leader. */
const LIST_CONFIGURED: RequestKind<string, readonly string[]> = { name: 'share-configured', ...POLICY };

const UNAVAILABLE = refusal(ERROR.requestTimedOut, 'the coordinator of the group is not available');

export function serveGroupConfigs({ broker }: KafkaContext, coordinators: Coordinators): void {
  const { peers } = broker;
  peers.serve(READ_CONFIGS, (key, call) => {
    const values = coordinators.of(key).shareConfigs.valuesOf(key);
    broker.whenLeadConfirmed(call.log, () => call.answer(values));
  });
  peers.serve(CHANGE_CONFIGS, ({ key, configs, replacesAll, isDryRun, use }, call) => {
    if (use !== undefined && !coordinators.admit(key, use)) return call.answer('other-owner');
    const { shareConfigs, shares, offsets } = coordinators.of(key);
    const fault = shareConfigs.change(key, configs, replacesAll, isDryRun);
    const topicIds = fault !== null || isDryRun || shares.get(key) === undefined ? [] : offsets.topicsOf(key);
    const partitions = topicIds.flatMap((topicId) => offsets.partitionsOf(key, topicId).map((partition) => [topicId, partition] as const));
    answerWhenCommitted(broker.leadership, call, { fault, partitions });
  });
  peers.serve(LIST_CONFIGURED, (tenant, call) => {
    const names = coordinators.configuredIds().map((key) => splitSessionKey(key));
    call.answer(names.filter((name) => name.tenant === tenant).map(({ clientId }) => clientId));
  });
}

export function* describeGroupConfigs(kafka: KafkaContext, client: Client, group: string): Sliced<readonly ShownSetting[] | Outcome> {
  const refused = refusalOf(group, () => mayDescribeGroup(kafka.broker, client, group));
  if (refused !== null) return refused;
  const key = sessionKey(client.tenantName, group);
  const values = yield* ask(kafka, READ_CONFIGS, homeOf(kafka.broker.journal, key), key);
  if (values === null) return UNAVAILABLE;
  return Array.from(GROUP_SETTINGS, ([name, { type, defaultValue }]) => ({
    name,
    value: values[name] ?? defaultValue,
    type,
    isDefault: values[name] === undefined,
  }));
}

/** When it returns, the reachable leaders of the group's partitions use the new settings. */
export function* alterGroupConfigs(kafka: KafkaContext, client: Client, group: string, change: GroupConfigChange): Sliced<Outcome> {
  const { broker, topics, shares } = kafka;
  const { tenantName: tenant } = client;
  const refused = refusalOf(group, () => mayManage(broker, client, 'delete-group', group));
  if (refused !== null) return refused;
  for (const config of change.configs) {
    const fault = faultOfChange(config);
    if (fault !== null) return refusal(ERROR.invalidConfig, fault);
  }
  const key = sessionKey(tenant, group);
  const use = useOf(broker, client, 'delete-group', group, 'manages');
  const changed = yield* ask(kafka, CHANGE_CONFIGS, homeOf(broker.journal, key), { ...change, key, use });
  if (changed === null) return UNAVAILABLE;
  if (changed === 'other-owner') return OTHER_OWNER;
  if (changed.fault !== null) return refusal(ERROR.invalidConfig, changed.fault);
  const refresh = ([topicId, partition]: Changed['partitions'][number], done: () => void): void => {
    const stream = topics.findById(tenant, topicId)?.name;
    if (stream === undefined) done();
    else whenTurnAllows(broker, () => shares.inspect({ group, address: { tenant, stream, topicId, partition } }, done));
  };
  yield (resume) => askAll(changed.partitions, refresh, resume);
  return DONE;
}

/** Lists the groups with settings that the client may describe. The groups of a lane that is down are missing. */
export function* configuredGroups(kafka: KafkaContext, client: Client): Sliced<ReadonlySet<string>> {
  const { broker } = kafka;
  const groups = new Set<string>();
  let leaders: readonly GroupId[] | null = null;
  // A split of the lanes replaces the list, and moves groups to leaders that were not asked.
  while (leaders !== broker.peers.leaders) {
    leaders = broker.peers.leaders;
    for (const leader of leaders)
      for (const group of (yield* ask(kafka, LIST_CONFIGURED, leader, client.tenantName)) ?? []) {
        if (mayDescribeGroup(broker, client, group)) groups.add(group);
        yield;
      }
  }
  return groups;
}

function refusalOf(group: string, isAllowed: () => boolean): Outcome | null {
  if (!isGroupId(group)) return refusal(ERROR.invalidRequest, 'the group id is empty, too long, or contains a NUL character');
  return isAllowed() ? null : refusal(ERROR.groupAuthorizationFailed, 'not authorized to access the settings of this group');
}

function* ask<Request, Answer>(
  { broker }: KafkaContext,
  kind: RequestKind<Request, Answer>,
  home: GroupId,
  request: Request,
): Sliced<Answer | null> {
  let response: Answer | null = null;
  yield (resume) =>
    broker.peers.ask(kind, home, request, (answer) => {
      response = answer;
      resume();
    });
  return response;
}
