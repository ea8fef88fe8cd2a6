import type { Task } from '../../../base/task.js';
import type { ConfigChange, StreamTopic } from '../../../broker/topics/streams/ports.js';
import { admitToManage } from '../../../broker/topics/streams/rights.js';
import { isStreamName } from '../../../broker/topics/streams/topic-name.js';
import type { Client } from '../client.js';
import { ERROR } from '../error-codes.js';
import { ALTER_CONFIGS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../messages/configs.js';
import type { KafkaBroker, KafkaCluster } from '../ports.js';
import { type Exchange, type KafkaContext, type Route, route } from '../route.js';
import { alterGroupConfigs, describeGroupConfigs } from '../shares/config-requests.js';
import { GROUP_SETTINGS } from '../shares/share-configs.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import {
  changeTopics,
  DONE,
  distinct,
  INVALID_NAME,
  NAME_LENGTH_MAX,
  type Outcome,
  type Plan,
  refusal,
  visibleTopic,
} from './topic-changes.js';
import { MESSAGE_BYTES_MAX } from './topic-rules.js';
import { CONFIG_TYPE, defaultOf, TOPIC_SETTINGS } from './topic-setting-table.js';
import { applyConfigChanges, faultOfInSyncMin, type ShownSetting, showSettings, withInSyncMin } from './topic-settings.js';

/*
  DescribeConfigs shows the settings of topics and share groups, and the few of the broker that tools ask for. AlterConfigs replaces all
  settings of a resource, and IncrementalAlterConfigs changes those that it names.
*/

/** Kafka's ConfigResource.Type and ConfigSource. */
export const RESOURCE_TYPE = { topic: 2, broker: 4, group: 32 } as const;
export const CONFIG_SOURCE = { topic: 1, staticBroker: 4, default: 5, group: 8 } as const;
const SOURCES: Readonly<Record<number, number>> = {
  [RESOURCE_TYPE.topic]: CONFIG_SOURCE.topic,
  [RESOURCE_TYPE.broker]: CONFIG_SOURCE.staticBroker,
  [RESOURCE_TYPE.group]: CONFIG_SOURCE.group,
};

/** A response lists no more settings once it is this long, which is after about 20,000 topics. */
export const SETTINGS_BYTES_MAX: number = 30 * 2 ** 20;
const TOO_LONG = refusal(ERROR.policyViolation, 'the response is too long; describe fewer topics in one request');
/** Each group takes a round trip to its coordinator. */
const GROUPS_MAX = 1000;
const TOO_MANY_GROUPS = refusal(ERROR.policyViolation, `a request can name the settings of at most ${GROUPS_MAX} groups`);

type Request = RequestOf<typeof DESCRIBE_CONFIGS>;
type Response = ResponseOf<typeof DESCRIBE_CONFIGS>;
type Resource = Request['resources'][number];
type Config = Response['results'][number]['configs'][number];

export const describeConfigsRoute: Route = route(DESCRIBE_CONFIGS, (request, exchange) =>
  answerInSlices(exchange, describeConfigs(request, exchange)),
);

function* describeConfigs({ resources, includeSynonyms }: Request, { kafka, client, version }: Exchange<Response>): Task<Response> {
  const results = encodedList(DESCRIBE_CONFIGS, DESCRIBE_CONFIGS.definition.response.results, version);
  const cluster = kafka.node.clusterFor(client.listener);
  const keyOf = (resource: Resource): string | null => (resource.configurationKeys?.length ? null : resourceKeyOf(resource));
  let groupCount = 0;
  for (const { entry } of yield* distinct(resources, keyOf)) {
    const { resourceType, resourceName, configurationKeys: keys } = entry;
    let excess = results.writer.position < SETTINGS_BYTES_MAX ? null : TOO_LONG;
    if (resourceType === RESOURCE_TYPE.group) {
      groupCount += 1;
      if (groupCount > GROUPS_MAX) excess = TOO_MANY_GROUPS;
    }
    const settings = excess ?? (yield* settingsOf(kafka, client, cluster, entry));
    if ('errorCode' in settings) results.add({ resourceType, resourceName, ...settings, configs: [] });
    else {
      const source = SOURCES[resourceType];
      const configs = settings.filter(({ name }) => keys === null || keys.length === 0 || keys.includes(name));
      results.add({ resourceType, resourceName, ...DONE, configs: configs.map((setting) => configOf(setting, source, includeSynonyms)) });
    }
    yield;
  }
  return { throttleTimeMs: 0, results };
}

function resourceKeyOf({ resourceType, resourceName }: Pick<Resource, 'resourceType' | 'resourceName'>): string {
  return `${resourceType} ${resourceName}`;
}

function* settingsOf(
  kafka: KafkaContext,
  client: Client,
  cluster: KafkaCluster,
  { resourceType, resourceName }: Resource,
): Task<readonly ShownSetting[] | Outcome> {
  if (resourceType === RESOURCE_TYPE.group) return yield* describeGroupConfigs(kafka, client, resourceName);
  if (resourceType === RESOURCE_TYPE.broker) {
    const broker = cluster.brokers.find(({ nodeId }) => String(nodeId) === (resourceName || String(cluster.self)));
    if (broker !== undefined) return brokerSettings(kafka, client, cluster, broker);
  }
  if (resourceType !== RESOURCE_TYPE.topic) return refusal(ERROR.invalidRequest, 'the resource does not exist');
  const topic: StreamTopic | Outcome = isStreamName(resourceName) ? visibleTopic(kafka, client, resourceName) : INVALID_NAME;
  return 'errorCode' in topic ? topic : withInSyncMin(showSettings(topic), cluster);
}

function brokerSettings(
  { node, broker }: KafkaContext,
  { listener }: Client,
  cluster: KafkaCluster,
  { host, port }: KafkaBroker,
): readonly ShownSetting[] {
  const { autoCreatesTopics, defaultPartitions, requestBytesMax, transactionTimeoutMsMax, transactionalIdExpirationMs } = node.settings;
  const number = (name: string, value: number, isDefault: boolean): ShownSetting => {
    return { name, value: String(value), type: CONFIG_TYPE.int, isDefault };
  };
  return [
    { name: 'advertised.listeners', value: `${node.protocolOf(listener)}://${host}:${port}`, type: CONFIG_TYPE.text, isDefault: false },
    { name: 'auto.create.topics.enable', value: String(autoCreatesTopics), type: CONFIG_TYPE.flag, isDefault: autoCreatesTopics },
    number('default.replication.factor', cluster.replicationFactor, cluster.replicationFactor === 1),
    number('message.max.bytes', MESSAGE_BYTES_MAX, true),
    ...(cluster.inSyncMin === null ? [] : [number('min.insync.replicas', cluster.inSyncMin, cluster.inSyncMin === 1)]),
    number('num.partitions', defaultPartitions, defaultPartitions === 1),
    number('offsets.retention.minutes', Math.ceil(broker.limits.offsetsRetentionMs / 60_000), false),
    number('producer.id.expiration.ms', broker.limits.producerIdleMsMax, false),
    number('socket.request.max.bytes', requestBytesMax, false),
    number('transaction.max.timeout.ms', transactionTimeoutMsMax, false),
    number('transactional.id.expiration.ms', transactionalIdExpirationMs, false),
  ];
}

/** The synonyms say where the value comes from, and what it would be without that source. */
function configOf({ name, value, type, isDefault }: ShownSetting, source: number, hasSynonyms: boolean): Config {
  const synonyms: Config['synonyms'][number][] = [];
  const defaultValue = isDefault ? value : (GROUP_SETTINGS.get(name)?.defaultValue ?? defaultOf(name));
  if (hasSynonyms && !isDefault) synonyms.push({ name, value, source });
  if (hasSynonyms && defaultValue !== null) synonyms.push({ name, value: defaultValue, source: CONFIG_SOURCE.default });
  return {
    name,
    value,
    readOnly: source === CONFIG_SOURCE.staticBroker,
    isDefault,
    configSource: isDefault ? CONFIG_SOURCE.default : source,
    isSensitive: false,
    synonyms,
    configType: type,
    documentation: null,
  };
}

/** By Kafka's AlterConfigOp.OpType. */
const OPERATIONS: readonly ConfigChange['operation'][] = ['set', 'delete', 'append', 'subtract'];
/** Kafka has about 40 topic settings; MirrorMaker names all that its source cluster knows. */
const CONFIGS_MAX = 1000;

interface AlterResource {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly { readonly name: string; readonly value: string | null; readonly configOperation?: number }[];
}

interface AlterRequest {
  readonly resources: readonly AlterResource[];
  readonly validateOnly: boolean;
}

type AlterResponse = ResponseOf<typeof ALTER_CONFIGS>;

export const alterConfigsRoute: Route = route(ALTER_CONFIGS, (request, exchange) =>
  answerInSlices(exchange, alterConfigs(ALTER_CONFIGS, request, exchange)),
);

export const incrementalAlterConfigsRoute: Route = route(INCREMENTAL_ALTER_CONFIGS, (request, exchange) =>
  answerInSlices(exchange, alterConfigs(INCREMENTAL_ALTER_CONFIGS, request, exchange)),
);

function* alterConfigs(
  api: typeof ALTER_CONFIGS | typeof INCREMENTAL_ALTER_CONFIGS,
  { resources, validateOnly }: AlterRequest,
  { kafka, client, version }: Exchange<AlterResponse>,
): Task<AlterResponse> {
  const replacesAll = api === ALTER_CONFIGS;
  const cluster = kafka.node.clusterFor(client.listener);
  const entries = yield* distinct(resources, resourceKeyOf);
  const planOf = ({ entry, isRepeated }: (typeof entries)[number]): Plan => {
    const { resourceType, resourceName: name } = entry;
    if (isRepeated) return refusal(ERROR.invalidRequest, 'the request names the resource more than once');
    if (resourceType !== RESOURCE_TYPE.topic) return refusal(ERROR.invalidRequest, 'only the settings of topics and groups can be changed');
    const configs = changesOf(entry);
    if ('errorCode' in configs) return configs;
    const topic = visibleTopic(kafka, client, name);
    const isMissing = 'errorCode' in topic;
    if (isMissing && topic.errorCode !== ERROR.unknownTopicOrPartition) return topic;
    if (!admitToManage(kafka.broker, client, 'configure-stream', name))
      return refusal(ERROR.topicAuthorizationFailed, 'not authorized to change this topic; it needs a rule for configure-stream');
    const configuration = applyConfigChanges(replacesAll || isMissing ? null : topic, configs);
    if (typeof configuration === 'string') return refusal(ERROR.invalidConfig, configuration);
    if (isMissing) return topic;
    const copiesFault = faultOfInSyncMin(configs, cluster);
    if (copiesFault !== null) return refusal(ERROR.invalidConfig, copiesFault);
    return { kind: 'configure', name, topicId: topic.topicId, configs, replacesAll, isDryRun: validateOnly };
  };
  const outcomes = yield* changeTopics(kafka, client, entries, planOf, ERROR.invalidConfig);
  const responses = encodedList(api, api.definition.response.responses, version);
  let groupCount = 0;
  for (const [at, { entry, isRepeated }] of entries.entries()) {
    const { resourceType, resourceName } = entry;
    let outcome = outcomes[at];
    if (resourceType === RESOURCE_TYPE.group && !isRepeated) {
      groupCount += 1;
      const configs = groupCount > GROUPS_MAX ? TOO_MANY_GROUPS : changesOf(entry);
      outcome =
        'errorCode' in configs
          ? configs
          : yield* alterGroupConfigs(kafka, client, resourceName, { configs, replacesAll, isDryRun: validateOnly });
    }
    responses.add({ resourceType, resourceName, ...outcome });
    yield;
  }
  return { throttleTimeMs: 0, responses };
}

/** Deleting an unknown setting does nothing, so it is left out. */
function changesOf({ resourceType, configs }: AlterResource): readonly ConfigChange[] | Outcome {
  if (configs.length > CONFIGS_MAX) return refusal(ERROR.invalidRequest, `a resource can have at most ${CONFIGS_MAX} changes`);
  const names = new Set<string>();
  const changes: ConfigChange[] = [];
  for (const { name, value, configOperation = 0 } of configs) {
    const operation: ConfigChange['operation'] | undefined = OPERATIONS[configOperation];
    if (operation === undefined) return refusal(ERROR.invalidRequest, `unknown operation ${configOperation}`);
    if (names.has(name)) return refusal(ERROR.invalidRequest, `the request names ${name} more than once`);
    if (name.length <= NAME_LENGTH_MAX) names.add(name);
    if (operation === 'delete') {
      if ((resourceType === RESOURCE_TYPE.group ? GROUP_SETTINGS : TOPIC_SETTINGS).has(name)) changes.push({ name, operation, value: '' });
    } else if (value === null) return refusal(ERROR.invalidRequest, 'a setting cannot be null');
    else changes.push({ name, operation, value });
  }
  return changes;
}
