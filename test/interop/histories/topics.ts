import { ALTER_CONFIGS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../../../src/protocols/kafka/messages/configs.js';
import {
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_TOPIC_PARTITIONS,
  METADATA,
} from '../../../src/protocols/kafka/messages/topics.js';
import { metadataOf, NO_ID } from '../../protocols/kafka/requests.js';
import type { History } from './history.js';
import { poll } from './side.js';

export interface Topic {
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
}

export interface Partition {
  readonly topic: Topic;
  readonly index: number;
}

type Settings = readonly (readonly [name: string, values: readonly (string | null)[]])[];

const TOPIC = 2;
const FROM_THE_TOPIC = 1;
/** Settings that change the answers to Produce, Fetch and DeleteRecords, and none that deletes records in the background. */
const OF_RECORDS: Settings = [
  ['cleanup.policy', ['compact', 'delete', 'compact,delete']],
  ['max.message.bytes', ['1000', '100000']],
  ['compression.type', ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4']],
  ['message.timestamp.type', ['CreateTime', 'LogAppendTime']],
  ['message.timestamp.before.max.ms', ['60000', '86400000']],
  ['message.timestamp.after.max.ms', ['60000', '86400000']],
];
/** For the topic that gets no records: valid and invalid values. */
const OF_ANY_KIND: Settings = [
  ['cleanup.policy', ['compact', 'delete,compact', 'compact, delete', 'Compact', 'never']],
  ['retention.ms', ['-1', '0', '3600000', ' 5000', '-2', '1h', '9223372036854775807', null]],
  ['retention.bytes', ['-1', '0', '1048576', '1.5']],
  ['delete.retention.ms', ['0', '1000', '-1']],
  ['segment.bytes', ['1048576', '2147483647', '2147483648', '-1']],
  ['segment.ms', ['1', '600000', '0']],
  ['segment.jitter.ms', ['0', '1000', '-1']],
  ['segment.index.bytes', ['1048576', '3']],
  ['max.message.bytes', ['0', '2000000', '-1', 'large']],
  ['min.compaction.lag.ms', ['0', '5000', '-1']],
  ['max.compaction.lag.ms', ['1000', '9223372036854775807', '0']],
  ['min.cleanable.dirty.ratio', ['0.5', '0.01', '1.5']],
  ['min.insync.replicas', ['1', '0']],
  ['compression.type', ['gzip', 'producer', 'GZIP', 'none']],
  ['compression.gzip.level', ['-1', '9', '0']],
  ['message.timestamp.type', ['LogAppendTime', 'createtime']],
  ['unclean.leader.election.enable', ['true', 'false', 'TRUE', 'yes']],
  ['preallocate', ['true', 'false']],
  ['flush.messages', ['1', '0']],
  ['flush.ms', ['1000', '-1']],
  ['index.interval.bytes', ['4096', '-1']],
  ['file.delete.delay.ms', ['1000']],
  ['remote.storage.enable', ['false']],
  ['no.such.setting', ['1']],
];

/** The topics of a history, and the steps that create, change, describe and delete them. */
export class Topics {
  /** Those that get records. */
  live: readonly Topic[] = [];
  /** Topics whose batches the broker may compress anew: their sizes then depend on the compressor. */
  readonly recompressed: Set<string> = new Set();
  /** Topics whose records may get the broker's time: which of them is the latest then depends on milliseconds. */
  readonly withAppendTime: Set<string> = new Set();
  /** Apache Kafka knows a transaction's partitions by name, so a topic that is created again would be in it, and get its marker. */
  reusesNames = true;
  readonly #history: History;
  /** The first ones get records, and the last one gets settings of any kind. */
  readonly #names: readonly string[];
  readonly #missing: Topic[];

  constructor(history: History) {
    this.#history = history;
    this.#names = ['a', 'b', 'settings'].map((name) => history.prefix + name);
    this.#missing = [{ name: `${history.prefix}missing`, topicId: 'f'.repeat(32), partitionCount: 1 }];
  }

  /** Now and then one that never existed, or was deleted. */
  topic(): Topic {
    const { dice } = this.#history;
    return dice.pick(this.live.length === 0 || dice.chance(5) ? this.#missing : this.live);
  }

  partition(topic: Topic = this.topic()): Partition {
    const { dice } = this.#history;
    return { topic, index: dice.chance(4) ? dice.pick([-1, topic.partitionCount]) : dice.between(0, topic.partitionCount - 1) };
  }

  /** Some partitions, each once, by topic. */
  partitions(): { readonly topic: Topic; readonly indexes: readonly number[] }[] {
    const { dice } = this.#history;
    const topics = new Map([this.topic(), this.topic()].slice(dice.between(0, 1)).map((topic) => [topic.name, topic]));
    return [...topics.values()].map((topic) => ({
      topic,
      indexes: [...new Set(Array.from({ length: dice.between(1, 4) }, () => this.partition(topic).index))],
    }));
  }

  async setUp(): Promise<void> {
    const { dice } = this.#history;
    const topics = this.#names.slice(0, dice.between(1, 2)).map((name) => ({
      name,
      numPartitions: dice.between(1, 3),
      replicationFactor: 1,
      assignments: [],
      configs: dice.chance(35) ? this.#settingsFor(name) : [],
    }));
    await this.#history.ask(CREATE_TOPICS, dice.version(CREATE_TOPICS), { topics }, ownSettingsOnly);
    await this.#refresh();
  }

  async create(): Promise<void> {
    const { dice, prefix } = this.#history;
    const topics = Array.from({ length: dice.mostly(1, 2) }, () => {
      const name = dice.mostly(this.#name(), '', '.', `${prefix}a b`, prefix.padEnd(250, 'x'));
      const isAssigned = dice.chance(10);
      return {
        name,
        numPartitions: isAssigned ? dice.mostly(-1, 1) : dice.mostly(dice.between(1, 3), -1, 0, -2),
        replicationFactor: isAssigned ? -1 : dice.mostly(dice.pick([1, -1]), 0, 3, -2),
        assignments: isAssigned ? [{ partitionIndex: dice.mostly(0, 1), brokerIds: dice.mostly([0], [7], [0, 0], []) }] : [],
        configs: dice.chance(60) ? this.#settingsFor(name) : [],
      };
    });
    const validateOnly = dice.chance(10);
    // From version 7 on, Apache Kafka makes up an id for a topic that it only validates, which would take an alias.
    await this.#history.ask(CREATE_TOPICS, dice.version(CREATE_TOPICS, 2, validateOnly ? 6 : 7), { topics, validateOnly }, ownSettingsOnly);
    await this.#refresh();
  }

  async delete(): Promise<void> {
    const { dice } = this.#history;
    const chosen = Array.from({ length: dice.mostly(1, 2) }, () => this.topic());
    const isById = dice.chance(50);
    const topics = chosen.map(({ name, topicId }) => (isById ? { name: dice.mostly(null, name), topicId } : { name, topicId: NO_ID }));
    const request = { topics, topicNames: chosen.map(({ name }) => name), timeoutMs: 30_000 };
    await this.#history.ask(DELETE_TOPICS, dice.version(DELETE_TOPICS), request);
    await this.#refresh();
  }

  async addPartitions(): Promise<void> {
    const { dice } = this.#history;
    const { name, partitionCount } = this.topic();
    const assignments = dice.mostly(null, [{ brokerIds: [0] }], [{ brokerIds: [7] }]);
    const topics = [{ name, count: partitionCount + dice.pick([1, 1, 2, 0, -1]), assignments }];
    await this.#history.ask(CREATE_PARTITIONS, dice.version(CREATE_PARTITIONS), {
      topics,
      timeoutMs: 30_000,
      validateOnly: dice.chance(15),
    });
    await this.#refresh();
  }

  async alterSettings(): Promise<void> {
    const { dice } = this.#history;
    const resourceName = this.#name();
    const settings = this.#settingsFor(resourceName);
    const validateOnly = dice.chance(10);
    if (dice.chance(30)) {
      const resources = [{ resourceType: TOPIC, resourceName, configs: settings }];
      await this.#history.ask(ALTER_CONFIGS, dice.version(ALTER_CONFIGS), { resources, validateOnly });
    } else {
      const configs = settings.map((setting) => ({ ...setting, configOperation: dice.pick([0, 0, 0, 0, 0, 1, 1, 2, 3]) }));
      const resources = [{ resourceType: TOPIC, resourceName, configs }];
      await this.#history.ask(INCREMENTAL_ALTER_CONFIGS, dice.version(INCREMENTAL_ALTER_CONFIGS), { resources, validateOnly });
    }
    await this.#history.awaitMetadata();
    await this.describeSettings(resourceName);
  }

  async describeSettings(resourceName: string = this.#name()): Promise<void> {
    const { dice } = this.#history;
    const request = { resources: [{ resourceType: TOPIC, resourceName, configurationKeys: null }] };
    await this.#history.ask(DESCRIBE_CONFIGS, dice.version(DESCRIBE_CONFIGS, 1), request, ({ results }) =>
      ownSettingsOnly({ topics: results }),
    );
  }

  async describe(): Promise<void> {
    const { dice, prefix } = this.#history;
    const topic = this.topic();
    if (dice.chance(25)) {
      const cursor = dice.chance(30) ? { topicName: topic.name, partitionIndex: dice.between(0, 2) } : null;
      const topics = dice.some(this.#names).map((name) => ({ name }));
      await this.#history.ask(DESCRIBE_TOPIC_PARTITIONS, 0, { topics, responsePartitionLimit: dice.pick([1, 2, 2000]), cursor });
    } else if (dice.chance(30)) {
      const request = { ...metadataOf([]), topics: [{ name: null, topicId: topic.topicId }] };
      await this.#history.ask(METADATA, dice.version(METADATA, 12), request);
    } else {
      const names = [topic.name, dice.mostly(this.#name(), `${prefix}a b`, '')];
      await this.#history.ask(METADATA, dice.version(METADATA, 4), metadataOf(names));
    }
  }

  /** The first answers differ, since Apache Kafka creates the topic in the background. What comes of it is compared. */
  async createByAsking(): Promise<void> {
    const version = this.#history.dice.version(METADATA);
    const request = metadataOf([this.#name()], true);
    await this.#history.onBoth((side) =>
      poll(
        () => side.ask(METADATA, version, request),
        (answer) => answer?.topics[0].errorCode === 0,
      ),
    );
    this.#history.log.push(`Metadata v${version} ${this.#history.show(request)} until the topic exists`);
    await this.#refresh();
  }

  async tearDown(): Promise<void> {
    await this.#history.onBoth((side) => side.ask(DELETE_TOPICS, 5, { topics: [], topicNames: this.#names, timeoutMs: 30_000 }, 'last'));
  }

  #name(): string {
    const names = this.#names.filter((name) => this.reusesNames || !this.#missing.some((topic) => topic.name === name));
    return this.#history.dice.pick([...names, this.#names[2]]);
  }

  #settingsFor(topic: string): { readonly name: string; readonly value: string | null }[] {
    const { dice } = this.#history;
    const settings = Array.from({ length: dice.between(1, 2) }, () => dice.pick(topic === this.#names[2] ? OF_ANY_KIND : OF_RECORDS));
    if (settings.some(([name]) => name === 'compression.type')) this.recompressed.add(topic);
    if (settings.some(([name]) => name === 'message.timestamp.type')) this.withAppendTime.add(topic);
    return [...new Set(settings)].map(([name, values]) => ({ name, value: dice.pick(values) }));
  }

  async #refresh(): Promise<void> {
    await this.#history.awaitMetadata();
    const answer = await this.#history.ask(METADATA, 12, metadataOf(this.#names));
    const found = (answer?.topics ?? []).filter(({ errorCode, name }) => errorCode === 0 && name !== this.#names[2]);
    this.#missing.push(...this.live.filter((topic) => !found.some(({ topicId }) => topicId === topic.topicId)));
    this.live = found
      .map(({ name, topicId, partitions }) => ({ name: name ?? '', topicId, partitionCount: partitions.length }))
      .sort((a, b) => a.name.localeCompare(b.name));
  }
}

interface WithSettings {
  readonly configs: readonly { readonly configSource: number }[] | null;
}

/** Defaults belong to the installation, so only the settings that a topic has of its own are compared. */
function ownSettingsOnly({ topics }: { readonly topics: readonly WithSettings[] }): unknown {
  return topics.map((topic) => ({ ...topic, configs: topic.configs?.filter(({ configSource }) => configSource === FROM_THE_TOPIC) ?? [] }));
}
