import type { Random } from '../../../src/base/random.js';
import { ACKNOWLEDGE } from '../../../src/broker/queues/shares/ports.js';
import { makeBatch } from '../../../src/clients/kafka/records.js';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../src/protocols/kafka/messages/configs.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { SHARE_GROUP_HEARTBEAT } from '../../../src/protocols/kafka/messages/share-groups.js';
import { SHARE_ACKNOWLEDGE, SHARE_FETCH } from '../../../src/protocols/kafka/messages/share-records.js';
import { produceOf } from '../../protocols/kafka/requests.js';
import { type Delivery, deliveriesOf, groupConfigsOf, ShareRequests } from '../../protocols/kafka/shares/share-requests.js';
import type { KafkaLink } from '../../simulation/broker/clients/kafka-link.js';
import { type ShareFinding, ShareLedger } from './ledger.js';

/** The caller creates this topic before it starts the load. */
export const JOBS = { name: 'share-jobs', partitions: 4 } as const;
const GROUP = 'share-workers';
const WORKERS = 3;
const LOCK_MS = 4000;
const BACK_OFF_MS = 100;
const DRAIN_MS_MAX = 60_000;
const SETTINGS = {
  'share.auto.offset.reset': 'earliest',
  'share.delivery.count.limit': '25',
  'share.record.lock.duration.ms': String(LOCK_MS),
  'share.session.timeout.ms': '1800000',
};

export type ShareLink = Pick<KafkaLink, 'ask' | 'close'>;

export interface ShareLoadParts {
  readonly newLink: () => ShareLink;
  readonly random: Random;
  /** The pause between two batches of the producer. */
  readonly paceMs: number;
  /** Whether locks must survive every fault that their connection survives, as they do in a cluster. */
  readonly keepsLocks: boolean;
  readonly sleep: (delayMs: number) => Promise<unknown>;
  readonly nowMs: () => number;
}

/** A producer and the members of a share group, for real crashes and for the simulator. */
export class ShareLoad {
  readonly ledger: ShareLedger = new ShareLedger();
  readonly #parts: ShareLoadParts;
  #topicId = '';
  #sessions = 0;
  #isProducing = true;
  #isClosed = false;

  constructor(parts: ShareLoadParts) {
    this.#parts = parts;
  }

  async start(): Promise<void> {
    const { newLink, sleep } = this.#parts;
    const link = newLink();
    const configs = groupConfigsOf(GROUP, SETTINGS);
    while ((await link.ask(INCREMENTAL_ALTER_CONFIGS, 1, configs))?.responses[0].errorCode !== ERROR.none) await sleep(BACK_OFF_MS);
    link.close();
    void this.#stayInGroup(newLink());
    while (this.#topicId === '') await sleep(10);
    void this.#produce(newLink());
    for (let worker = 0; worker < WORKERS; worker += 1) void this.#work(newLink());
  }

  stopProducing(): void {
    this.#isProducing = false;
  }

  async finish(): Promise<readonly ShareFinding[]> {
    const { sleep, nowMs } = this.#parts;
    const { ledger } = this;
    this.stopProducing();
    await sleep(LOCK_MS); // A record whose acceptance was lost may come back only when its lock ends.
    for (const endMs = nowMs() + DRAIN_MS_MAX; ledger.unsettled.length > 0 && nowMs() < endMs;) await sleep(BACK_OFF_MS);
    this.close();
    return [...ledger.findings, ...ledger.unsettled.map((text) => ({ kind: 'a record was lost', text }))];
  }

  close(): void {
    this.stopProducing();
    this.#isClosed = true;
  }

  async #stayInGroup(link: ShareLink): Promise<void> {
    for (let memberEpoch = 0; !this.#isClosed; await this.#parts.sleep(500)) {
      const request = { groupId: GROUP, memberId: 'steady', memberEpoch, subscribedTopicNames: [JOBS.name] };
      const response = await link.ask(SHARE_GROUP_HEARTBEAT, 1, request);
      if (response === null || response.errorCode === ERROR.coordinatorNotAvailable) continue;
      if (response.errorCode !== ERROR.none && response.errorCode !== ERROR.fencedMemberEpoch)
        this.ledger.findings.push({ kind: 'a member was forgotten', text: `error ${response.errorCode}` });
      memberEpoch = response.memberEpoch;
      this.#topicId ||= response.assignment?.topicPartitions[0]?.topicId ?? '';
    }
    link.close();
  }

  async #produce(link: ShareLink): Promise<void> {
    const { random, sleep, paceMs, nowMs } = this.#parts;
    for (let number = 0; this.#isProducing; number += 1) {
      const partition = random.below(JOBS.partitions);
      const count = 1 + random.below(8);
      const value = `job ${number}`;
      const response = await link.ask(
        PRODUCE,
        9,
        produceOf(JOBS.name, partition, makeBatch(count, Buffer.from(value), Math.floor(nowMs())).bytes),
      );
      const stored = response?.responses[0].partitionResponses[0];
      if (stored?.errorCode === ERROR.none)
        for (let at = 0; at < count; at += 1) this.ledger.onProduced(partition, stored.baseOffset + at, value);
      await sleep(response === null ? BACK_OFF_MS : paceMs);
    }
    link.close();
  }

  async #work(link: ShareLink): Promise<void> {
    while (!this.#isClosed) {
      this.#sessions += 1;
      const session = new ShareRequests(GROUP, `worker-${this.#sessions}`, this.#topicId, JOBS.partitions);
      while (!this.#isClosed && (await this.#takeJobs(link, session)));
      link.close();
      await this.#parts.sleep(BACK_OFF_MS);
    }
  }

  /** Fetches and acknowledges once. @returns false if the session has ended. */
  async #takeJobs(link: ShareLink, session: ShareRequests): Promise<boolean> {
    const { random, sleep, paceMs, nowMs, keepsLocks } = this.#parts;
    const { ledger } = this;
    const askedAtMs = nowMs();
    const fetched = await link.ask(
      SHARE_FETCH,
      2,
      session.fetch({ maxWaitMs: 500, maxRecords: 1 + random.below(20), shareAcquireMode: random.below(2) }),
    );
    if (fetched?.errorCode !== ERROR.none) return false;
    const jobs = deliveriesOf(fetched).map((delivery) => ({ ...delivery, type: this.#typeFor(delivery) }));
    for (const job of jobs) ledger.onDelivered(job, askedAtMs);
    await sleep(random.below(2 * paceMs));
    if (jobs.length === 0) return true;
    const response = await link.ask(SHARE_ACKNOWLEDGE, 2, session.acknowledge(jobs));
    const isLockCertain = keepsLocks && nowMs() < askedAtMs + LOCK_MS;
    for (const job of jobs) {
      const errorCode = response?.responses[0]?.partitions.find(({ partitionIndex }) => partitionIndex === job.partition)?.errorCode;
      // A repeated release also succeeds if the lock was lost, and the delivery does not count then.
      if (errorCode === ERROR.none) ledger.onAcknowledged(job, job.type !== ACKNOWLEDGE.release || isLockCertain ? nowMs() : null);
      else if (errorCode === undefined || errorCode === ERROR.notLeaderOrFollower) ledger.onAcknowledged(job, null);
      else if (isLockCertain) ledger.findings.push({ kind: 'a lock ended early', text: `${JSON.stringify(job)}: error ${errorCode}` });
    }
    return response?.errorCode === ERROR.none;
  }

  /** Only first deliveries are released, so that no record reaches the limit of deliveries. */
  #typeFor({ count }: Delivery): number {
    const draw = this.#parts.random.below(10);
    if (draw < 2 && count === 1) return ACKNOWLEDGE.release;
    return draw === 9 ? ACKNOWLEDGE.reject : ACKNOWLEDGE.accept;
  }
}
