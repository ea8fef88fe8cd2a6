import type { KafkaCluster } from '../../clients/kafka/kafka-cluster.js';
import { KafkaError } from '../../clients/kafka/kafka-error.js';
import type { SourceInlet, SourceReader, Target } from '../ports.js';
import type { KafkaSourceOptions } from './kafka-options.js';
import { checkTopic, classified, isRetriable, openCluster, RETRY_PAUSES_MS } from './remote-cluster.js';
import { RemoteTopic } from './remote-topic.js';
import { TopicCopy } from './topic-copy.js';

const IDLE_WAIT_MS = 250;
/** After each such period the offsets go to the remote group, and new partitions and leaders are noticed. */
const PERIOD_MS = 2000;

/** The reader of a Kafka source. It reads all partitions itself, so it does not join its group. */
export class KafkaConsumer implements SourceReader {
  readonly #cluster: KafkaCluster;
  readonly #options: KafkaSourceOptions;
  readonly #group: string;
  #round = 0;
  #hadRecords = false;
  /** The failed tries since all partitions last answered. */
  #failures = 0;

  static async open(target: Target<KafkaSourceOptions>): Promise<KafkaConsumer> {
    return new KafkaConsumer(await openCluster(target), target);
  }

  private constructor(cluster: KafkaCluster, { options, tenant, name }: Target<KafkaSourceOptions>) {
    this.#cluster = cluster;
    this.#options = options;
    this.#group = options.group || `robustmq.${tenant}.${name}`;
  }

  async check(): Promise<readonly string[]> {
    const [layout] = await this.#cluster.describe([this.#options.topic], false);
    await checkTopic(this.#cluster, layout, 'read');
    try {
      await this.#cluster.coordinatorOf(this.#group);
      return [];
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return error.isRetriable ? [] : [`The source works, but Kafka will not show its lag (${error.message}).`];
    }
  }

  async run(inlet: SourceInlet): Promise<void> {
    const copy = new TopicCopy(inlet, this.#options);
    this.#failures = 0;
    try {
      for (;;) await this.#readForPeriod(copy).catch((error) => this.#pauseAfter(error, copy));
    } catch (error) {
      if (!this.#cluster.isClosed) throw classified(error);
    }
  }

  async close(): Promise<void> {
    this.#cluster.close();
  }

  async #readForPeriod(copy: TopicCopy): Promise<void> {
    const topic = await RemoteTopic.describe(this.#cluster, this.#options.topic);
    await copy.follow(topic);
    const endMs = performance.now() + PERIOD_MS;
    while (performance.now() < endMs) await this.#readOnce(topic, copy);
    // The group only shows the progress, so a failed commit must not stop the source. The next period repeats it.
    await topic.commit(this.#group, copy.offsets).catch(() => {});
  }

  /** A partition that fails does not keep the records of the others from being stored. */
  async #readOnce(topic: RemoteTopic, copy: TopicCopy): Promise<void> {
    this.#round += 1;
    // While one leader has records, an idle one must not delay the round.
    const outcomes = await topic.fetch(copy.offsets, this.#hadRecords ? 0 : IDLE_WAIT_MS, this.#round);
    const faults: unknown[] = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
    const partitions = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
    for (const partition of partitions) {
      if (partition.errorCode === 0) await copy.take(partition);
      else await copy.recover(topic, partition).catch((fault) => faults.push(fault));
    }
    await copy.store();
    this.#hadRecords = partitions.some(({ records }) => records !== null && records.length > 0);
    if (faults.length > 0) throw faults[0];
    this.#failures = 0;
  }

  async #pauseAfter(error: unknown, copy: TopicCopy): Promise<void> {
    if (copy.isInDoubt || !isRetriable(error) || this.#failures === RETRY_PAUSES_MS.length) throw error;
    await this.#cluster.pause(RETRY_PAUSES_MS[this.#failures]);
    this.#failures += 1;
  }
}
