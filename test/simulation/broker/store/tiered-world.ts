import { partitionKeyOf } from '../../../../src/journal/partition-key.js';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import type { StreamCatalogue } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import { STREAM_SCHEMA, type StreamChanges } from '../../../../src/settings/journal-schema.js';
import { produceOf } from '../../../protocols/kafka/requests.js';
import { KafkaLink } from '../clients/kafka-link.js';
import { newRecord, sendAsBatch } from '../clients/kafka-requests.js';
import type { Stage } from '../clients/stage.js';
import { History } from '../history.js';
import type { Machine } from '../machine/machine.js';
import { BRIEF, ORDERS } from '../machine/settings.js';
import type { Step, Tier, TierSetup } from '../plan.js';
import { Actor } from '../scheduler.js';
import { Bucket } from './bucket.js';
import { ManifestWatch } from './manifest-watch.js';

/** After the clients are done, tiering has so long to finish. Its longest pause after a failure is 15 s. */
const FINISH_MS_MAX = 30_000;
const LOOK_MS = 250;
const TIER_TRIES = 10;
const BRIEF_RETENTION_MS = 1000;
/** The folders in which every object belongs to a manifest, or is deleted in the end. */
const RECORD_FOLDERS = /^(?:parts|direct)\//;

type Operator = Pick<Machine, 'changeStreams'>;

/** What a run with tiered streams has in addition: the store, the watch on the manifests, and the steps that concern them. */
export class TieredWorld {
  readonly bucket: Bucket;
  readonly watch: ManifestWatch;
  readonly #stage: Stage;
  readonly #setup: TierSetup;
  readonly #actor: Actor;
  readonly #link: KafkaLink;
  /** The id of the Kafka clients' stream; null if its tier may be off. */
  #orders: number | null = null;

  constructor(stage: Stage, setup: TierSetup) {
    this.bucket = new Bucket(stage.scheduler, stage.history.store);
    this.watch = new ManifestWatch(stage.scheduler, stage.history.store);
    this.#stage = stage;
    this.#setup = setup;
    this.#actor = new Actor(stage.scheduler, 'brief producer');
    this.#link = new KafkaLink(stage, this.#actor);
  }

  /** The settings of a stream that is created during the run. */
  get newStream(): StreamChanges {
    return this.#settingsOf(this.#setup.others);
  }

  /** Gives the streams their tiers. In a cluster, the node that is asked may not have heard of them yet, and refuses. */
  async tierStreams(operator: Operator): Promise<void> {
    const tier = async (streams: StreamCatalogue): Promise<void> => {
      const { id } = await streams.alter(ORDERS.name, this.#settingsOf(this.#setup.orders));
      await streams.alter('mqtt', this.#settingsOf(this.#setup.mqtt));
      await streams.create(STREAM_SCHEMA.parse({ ...BRIEF, ...this.newStream, retention_time: BRIEF_RETENTION_MS }));
      this.#orders = id;
    };
    for (let tries = 0; this.#orders === null; tries += 1) {
      if (tries === TIER_TRIES) throw new Error('the broker refuses the tiers');
      await this.#actor.sleep(10);
      await operator.changeStreams(tier);
    }
  }

  /** @returns false for a step that is not about tiering. */
  take(step: Step, operator: Operator): boolean {
    switch (step.kind) {
      case 'store-away':
      case 'store-slow':
      case 'store-flaky':
        this.bucket.begin(step.kind, step.forMs);
        return true;
      case 'change-tier':
        if (step.stream === ORDERS.name && step.tier === 'off') this.#orders = null;
        void operator.changeStreams((streams) => streams.alter(step.stream, this.#settingsOf(step.tier)));
        return true;
      case 'produce-brief': {
        // Retention deletes these records, so the checkers do not hear of them.
        const record = newRecord({ name: 'brief', source: 'record', client: this.#actor.name, topic: BRIEF.name, qos: 1 }, step.partition);
        const request = produceOf(BRIEF.name, step.partition, sendAsBatch(this.#actor, new History(), [record]));
        this.#link.ask(PRODUCE, 9, request).catch((error: unknown) => this.#actor.fail(error));
        return true;
      }
      default:
        return false;
    }
  }

  /** Waits until the records of the Kafka clients are uploaded and the store has no object that it should not have, or notes what is left. */
  async finish(): Promise<void> {
    const untilMs = this.#actor.nowMs + FINISH_MS_MAX;
    while (this.#undone().length > 0 && this.#actor.nowMs < untilMs) await this.#actor.sleep(LOOK_MS);
    this.#stage.history.store.undone.push(...this.#undone());
  }

  #settingsOf(tier: Tier | 'off'): StreamChanges {
    return { tier, local_retention_bytes: this.#setup.localBytes, local_retention_time: this.#setup.localTimeMs };
  }

  #undone(): [kind: string, text: string][] {
    const { store, finalLog } = this.#stage.history;
    const undone: [string, string][] = [];
    for (const { name, storedMs, deletedMs, isNamed } of store.objects.values())
      if (storedMs !== null && deletedMs === null && !isNamed && RECORD_FOLDERS.test(name))
        undone.push(['object outlives its grace', `no manifest names ${name}, which was stored at ${storedMs.toFixed(1)}`]);
    for (let partition = 0; partition < ORDERS.partitions && this.#orders !== null; partition += 1) {
      const last = finalLog?.findLast((record) => record.partition === partition)?.offset ?? -1;
      const uploadedTo = this.watch.uploadedTo(partitionKeyOf(this.#orders, partition));
      if (uploadedTo <= last) undone.push(['records are not uploaded', `offsets ${uploadedTo} to ${last} of partition ${partition}`]);
    }
    return undone;
  }
}
