import type { GroupClaims, IndexReaders } from '../../../journal/index-readers.js';
import type { GroupId, GroupLog, RecordBatch, StreamId } from '../../../journal/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ShardContext } from '../context.js';
import { hasBuckets } from '../filters/filter-indexes.js';
import { topicOf } from '../messages/record.js';
import type { StreamDefinition } from '../streams/definition.js';
import { KeptBudget } from './kept-budget.js';
import { ReaderSurvey } from './reader-survey.js';
import { serveReaders } from './serve-readers.js';

const RECOUNT_TICKS = 10;
const WARNING_PAUSE_MS = 60_000;
const SETTINGS = { node: 'mqtt.kept_bytes_max', tenant: 'mqtt.kept_tenant_bytes_max' } as const;

/** Tells the journal of this shard which records sessions and shared subscriptions wait for, and how many it may keep for them. */
export class WaitingReaders implements IndexReaders {
  readonly budget: KeptBudget;
  readonly #context: ShardContext;
  readonly #logs: ReadonlyMap<GroupId, GroupLog>;
  /** The streams as of their revision. It is built when a record is kept or counted. */
  #streams = { revision: -1, byId: new Map<StreamId, StreamDefinition>() };
  #survey: ReaderSurvey | null = null;
  /** Records may have been freed since the last count. */
  #needsRecount = true;
  #ticks = 0;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ShardContext) {
    this.#context = context;
    this.#logs = context.leadership.addLasting((log) => log);
    this.budget = new KeptBudget(context.quotas.rows, context.limits);
    serveReaders(context);
  }

  survey(done: (claims: ReadonlyMap<GroupId, GroupClaims>) => void): void {
    this.later(() => {
      this.#survey = new ReaderSurvey(this.#context, [...this.#logs.values()], (claims) => {
        this.#survey = null;
        this.#needsRecount = true;
        done(claims);
      });
      this.#survey.start();
    });
  }

  isWanted(group: GroupId, id: StreamId, batch: RecordBatch): boolean {
    const log = this.#logs.get(group);
    const tenant = this.#streamOf(id)?.tenant;
    const topic = log !== undefined && hasBuckets(log) ? topicOf(batch) : null;
    if (topic === null || tenant === undefined) return true;
    const { plans } = this.#context;
    return plans.ofTopic(this.#context.tenantOf(tenant), topic, 0, topic.length).audience.indexed.length > 0;
  }

  admit(id: StreamId, bytes: number, isOfSmallBacklog: boolean): boolean {
    const stream = this.#streamOf(id);
    if (stream === undefined) return false;
    if (this.#needsRecount) this.#recount();
    this.#needsRecount = false;
    const limit = this.budget.take(stream.tenant, bytes, isOfSmallBacklog);
    if (limit !== null) this.#onRefused(stream, SETTINGS[limit]);
    return limit === null;
  }

  later(run: () => void): void {
    this.#context.later(run);
  }

  onTick(): void {
    this.#survey?.onTick();
    if (this.#ticks % RECOUNT_TICKS === 0) this.#recount();
    this.#ticks += 1;
  }

  /** The shard no longer leads its groups, so their records leave the budget of the node. */
  close(): void {
    this.budget.recount(new Map());
  }

  #recount(): void {
    const use = new Map<string | null, number>();
    for (const { kept } of this.#logs.values())
      for (const [id, bytes] of kept.bytesByStream()) {
        const tenant = this.#streamOf(id)?.tenant;
        use.set(null, (use.get(null) ?? 0) + bytes);
        if (tenant !== undefined) use.set(tenant, (use.get(tenant) ?? 0) + bytes);
      }
    this.budget.recount(use);
  }

  #streamOf(id: StreamId): StreamDefinition | undefined {
    const { revision, resolver } = this.#context.broker.filters.versions;
    if (revision !== this.#streams.revision)
      this.#streams = { revision, byId: new Map(Array.from(resolver.streams, (stream) => [stream.id, stream])) };
    return this.#streams.byId.get(id);
  }

  #onRefused({ tenant, name }: StreamDefinition, setting: string): void {
    const { counts, clock, log } = this.#context;
    counts[COUNT.keptRefused] += 1;
    if (clock.monotonicMs() - this.#warnedMs < WARNING_PAUSE_MS) return;
    this.#warnedMs = clock.monotonicMs();
    log.warn(
      'session.messages-not-kept',
      'the size limit of a stream removes messages that sessions wait for, and there is no room to keep them',
      {
        tenant,
        stream: name,
        setting,
      },
    );
  }
}
