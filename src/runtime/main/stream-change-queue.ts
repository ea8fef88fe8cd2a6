import { describeError } from '../../base/errors.js';
import { SIZE_LIMIT_DEFAULT } from '../../base/size-limit.js';
import { creatorOf, withCreator } from '../../base/stream-creator.js';
import type { ConfigChange, TopicChange, TopicFault } from '../../broker/topics/streams/ports.js';
import { streamIdOf } from '../../broker/topics/streams/topic-id.js';
import type { Command, CommandOutcome, RefusalCode } from '../../metadata/catalogue/commands.js';
import type { StreamWish } from '../../metadata/catalogue/resources.js';
import { intakeOptionsOf, withIntake } from '../../metadata/catalogue/stream-intake.js';
import { priorityOf, withPriority } from '../../metadata/catalogue/stream-priority.js';
import { withModeOf } from '../../metadata/catalogue/stream-tier.js';
import { applyConfigChanges } from '../../protocols/kafka/answers/topic-settings.js';
import type { Propose } from '../cluster/formation/ports.js';
import type { AuditTrail } from '../core/audit/audit-trail.js';
import { changedByCommand } from '../core/audit/audited-changes.js';
import type { StreamAllowance } from '../core/threads/stream-allowance.js';
import { type StreamCatalogue, streamDefaults } from '../operations/operators/stream-catalogue.js';
import type { StreamChange, StreamFault } from '../serving/shard/stream-requests.js';

/** Changes in one entry of the metadata log. */
const BATCH_CHANGES_MAX = 500;

const FAULT_KINDS: Readonly<Record<RefusalCode, TopicFault['kind']>> = {
  exists: 'exists',
  'not-found': 'missing',
  limit: 'limit',
  invalid: 'invalid',
  'in-use': 'invalid',
  conflict: 'unavailable',
};

interface Waiting {
  readonly change: TopicChange;
  readonly tenant: string;
  readonly by: string;
  readonly creator: string | null;
  readonly done: (fault: TopicFault | null) => void;
}

/**
 * Makes the changes of streams that clients ask for, on the main thread. Every proposal makes all shards compile their routes again, so
 * changes that wait are proposed together. The queue is bounded by the shards, which send a limited number for each connection.
 */
export class StreamChangeQueue {
  readonly #streams: StreamCatalogue;
  readonly #propose: Propose;
  readonly #audit: Pick<AuditTrail, 'onChanged'>;
  readonly #defaults = streamDefaults();
  readonly #waiting: Waiting[] = [];
  #isRunning = false;

  constructor(streams: StreamCatalogue, propose: Propose, audit: Pick<AuditTrail, 'onChanged'>) {
    this.#streams = streams;
    this.#propose = propose;
    this.#audit = audit;
  }

  add({ tenant, by, creator, changes }: StreamChange, done: (faults: StreamFault) => void): void {
    const faults = changes.map((change) => {
      return new Promise<TopicFault | null>((resolve) =>
        this.#waiting.push({ change, tenant, by, creator: creator ?? null, done: resolve }),
      );
    });
    void Promise.all(faults).then(done);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) await this.#streams.inOrder(() => this.#proposeBatch());
    this.#isRunning = false;
  }

  async #proposeBatch(): Promise<void> {
    const [allowance, dryAllowance] = [this.#streams.allowance(), this.#streams.allowance()];
    const batch: (Waiting & { readonly command: Command })[] = [];
    for (const waiting of this.#takeBatch()) {
      const { isDryRun = false } = waiting.change;
      const command = this.#commandOf(waiting, isDryRun ? dryAllowance : allowance);
      if ('message' in command) waiting.done(command);
      else if (isDryRun) waiting.done(null);
      else batch.push({ ...waiting, command });
    }
    if (batch.length === 0) return;
    const faults = await this.#propose(batch.map(({ command }) => command)).then(
      (outcomes) => outcomes.map(faultOf),
      (error: unknown) => batch.map((): TopicFault => ({ kind: 'unavailable', message: describeError(error) })),
    );
    for (const [at, { by, done, command }] of batch.entries()) {
      const audited = changedByCommand(command);
      if (audited !== null) this.#audit.onChanged([{ ...audited, by, error: faults[at]?.message ?? null }]);
      done(faults[at]);
    }
  }

  /** A batch ends before the second change of a stream, which must start from the result of the first. */
  #takeBatch(): readonly Waiting[] {
    const keys = new Set<string>();
    for (const { change, tenant } of this.#waiting) {
      const key = `${change.name} ${tenant}`;
      if (keys.has(key) || keys.size === BATCH_CHANGES_MAX) break;
      keys.add(key);
    }
    return this.#waiting.splice(0, keys.size);
  }

  #commandOf({ change, tenant, creator }: Waiting, allowance: StreamAllowance): Command | TopicFault {
    const { name } = change;
    const current = this.#streams.find(name, tenant);
    if (change.kind === 'create') {
      if (current !== undefined) return { kind: 'exists', message: `topic ${name} already exists` };
      const exceeded = allowance.take(tenant, 0, change.partitionCount);
      if (exceeded !== null) return { kind: 'limit', message: exceeded };
      const plain: StreamWish = { ...this.#defaults, tenant, name, partitions: change.partitionCount, origin: 'command' };
      const stream = this.#configured(withCreator(plain, creator), change.configs, true);
      if ('message' in stream) return stream;
      // A cluster spreads the partitions, so that its nodes share the leads of each topic.
      const hasBlocks = change.prefersBlocks === true && this.#streams.isOnSingleNode;
      return hasBlocks ? { kind: 'create-stream', stream, hasBlocks } : { kind: 'create-stream', stream };
    }
    if (current === undefined || current.id !== streamIdOf(change.topicId)) return { kind: 'missing', message: 'the topic does not exist' };
    if (change.kind === 'delete') return { kind: 'delete-stream', key: { tenant, name }, expected: null };
    if (current.origin === 'settings')
      return { kind: 'invalid', message: `topic ${name} is defined in the settings file; change it there` };
    const { id: _, ...wish } = current;
    const stream =
      change.kind === 'grow' ? grown(wish, change.partitionCount, allowance) : this.#configured(wish, change.configs, change.replacesAll);
    return 'message' in stream ? stream : { kind: 'change-stream', stream, expected: null };
  }

  #configured(before: StreamWish, changes: readonly ConfigChange[], replacesAll: boolean): StreamWish | TopicFault {
    const changed = configured(before, before.storage === 'memory' ? withMemoryLimit(changes, replacesAll) : changes, replacesAll);
    if ('message' in changed) return changed;
    const named = { hasTime: sets(changes, 'retention.ms'), hasSize: sets(changes, 'retention.bytes') };
    const stream = this.#streams.withCatchAllSize(before, changed, named);
    const fault = this.#streams.faultOfTier(stream);
    return fault === null ? stream : { kind: 'invalid', message: fault };
  }
}

function grown(stream: StreamWish, partitions: number, allowance: StreamAllowance): StreamWish | TopicFault {
  if (partitions <= stream.partitions) return { kind: 'invalid', message: `the topic already has ${stream.partitions} partitions` };
  const exceeded = allowance.take(stream.tenant, stream.partitions, partitions);
  return exceeded === null ? { ...stream, partitions } : { kind: 'limit', message: exceeded };
}

function sets(changes: readonly ConfigChange[], config: string): boolean {
  return changes.findLast(({ name }) => name === config)?.operation === 'set';
}

/** Kafka's default is no limit, but a stream in memory whose size limit is reset must stay bounded. */
function withMemoryLimit(changes: readonly ConfigChange[], replacesAll: boolean): readonly ConfigChange[] {
  const name = 'retention.bytes';
  const isReset = !sets(changes, name) && (replacesAll || changes.some((change) => change.name === name));
  return isReset ? [...changes, { name, operation: 'set', value: String(SIZE_LIMIT_DEFAULT) }] : changes;
}

function configured(stream: StreamWish, changes: readonly ConfigChange[], replacesAll: boolean): StreamWish | TopicFault {
  const configuration = applyConfigChanges(replacesAll ? null : stream, changes);
  if (typeof configuration === 'string') return { kind: 'invalid', message: configuration };
  const { isCompacted, retentionMs, retentionBytes, tombstoneMs, topicConfigs } = configuration;
  const { flush, retention } = stream.settings;
  const limits = { timeMs: retentionMs, bytes: retentionBytes, records: retention.records };
  const changed = {
    ...stream,
    settings: { flush, retention: limits, isCompacted, tombstoneMs },
    topicConfigs: withModeOf(stream, topicConfigs),
  };
  return withCreator(withPriority(withIntake(changed, intakeOptionsOf(stream)), priorityOf(stream)), creatorOf(stream));
}

function faultOf(outcome: CommandOutcome): TopicFault | null {
  return outcome.isOk ? null : { kind: FAULT_KINDS[outcome.code], message: outcome.detail };
}
