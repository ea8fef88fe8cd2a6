import type { NodeSample } from '../../../admin/ports.js';
import type { NodeQuestion } from '../../../admin/questions/question.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { type Logger, SILENT_LOGGER } from '../../../base/logger.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { SessionPosition, SessionSummary, SessionsAsk } from '../../../broker/operator/inspection.js';
import type { LoggedIn, LogInAsk } from '../../../broker/operator/log-in.js';
import type { StreamDefinition } from '../../../broker/topics/streams/definition.js';
import type { JournalShape } from '../../../journal/placement.js';
import type { StreamId } from '../../../journal/ports.js';
import type { Command, CommandOutcome } from '../../../metadata/catalogue/commands.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { StreamChanges } from '../../../settings/journal-schema.js';
import { formatSize } from '../../../settings/units.js';
import type { ClusterQuestion } from '../../cluster/formation/ports.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import type { PartitionExtent, PartitionPage, PartitionPlace, RecordLook } from '../../serving/shard/questions.js';
import type { AboutNode } from './about-node.js';
import type { SampleSource } from './answers/all-samples.js';
import type { AskedNode } from './answers/answerer.js';
import { findSharedDrops } from './answers/shared-drops.js';
import { BrokerShards } from './broker-shards.js';
import { CatalogueChanges } from './catalogue-changes.js';
import type { Enquiries } from './enquiries.js';
import { OtherNodes } from './other-nodes.js';
import type { ChangedStream, PartitionRow, SessionPage, SessionRow, Silent, StreamExtent, Waiting } from './questions.js';
import { answerRequest, auditedRequest } from './requests.js';
import { warningsOfChange } from './routing-warnings.js';
import { noShards, ShardPoll } from './shard-poll.js';
import type { StreamCatalogue } from './stream-catalogue.js';

/** Bytes of records in one answer, over all shards. */
const PAGE_BYTES = 500_000;
/** Limits up to which waiting messages are counted: of one session, and of each in a list. */
const BACKLOG_MAX = 100_000;
const BACKLOG_OF_LIST_MAX = 1000;

export interface AnsweringNode {
  readonly shardCount: number;
  readonly catalogue: StreamCatalogue;
  readonly shape: JournalShape;
  readonly enquiries: Enquiries;
  /** Absent on a node that has only the role meta. */
  readonly cluster?: ClusterView;
  readonly storage?: AskedNode['storage'];
  readonly connectors?: AskedNode['connectors'];
  readonly backups?: AskedNode['backups'];
  readonly evacuation?: AskedNode['evacuation'];
  readonly reader: CatalogueReader;
  readonly clock: Clock;
  readonly watch: AskedNode['watch'];
  readonly dashboardLink: AskedNode['dashboardLink'];
  /** See `CatalogueChangeParts`. Absent on a node that has only the role meta. */
  readonly authCaughtUp?: () => Promise<boolean>;
  /** Whether the catalogue is one that the node has given up to join a cluster. */
  readonly isJoining?: () => boolean;
  /** Gets the audited requests that other nodes have carried out. Absent on a node that has only the role meta. */
  readonly onSharedRequests?: AskedNode['onSharedRequests'];
  readonly log?: Logger;
  about(): AboutNode;
  propose(commands: readonly Command[]): Promise<readonly CommandOutcome[]>;
  askCluster(question: ClusterQuestion): Promise<object>;
}

/** Puts together what the catalogue and the shards know. On the main thread; the answers are plain data. */
export class NodeAnswers {
  readonly changes: CatalogueChanges;
  readonly #node: AnsweringNode;
  readonly #shards: BrokerShards;
  readonly #poll: ShardPoll;
  readonly #asked: AskedNode;

  constructor(node: AnsweringNode) {
    const cluster = node.cluster ?? null;
    const shards = new BrokerShards(node.shardCount, () => node.shape, cluster);
    const poll = new ShardPoll(shards, node.enquiries);
    const others = new OtherNodes(cluster, shards);
    this.changes = new CatalogueChanges({
      reader: node.reader,
      propose: (commands) => node.propose(commands),
      shards,
      others,
      enquiries: node.enquiries,
      authCaughtUp: node.authCaughtUp ?? (() => Promise.resolve(true)),
      log: node.log ?? SILENT_LOGGER,
    });
    this.#node = node;
    this.#shards = shards;
    this.#poll = poll;
    this.#asked = {
      shards,
      cluster,
      others,
      storage: node.storage ?? null,
      connectors: node.connectors ?? null,
      backups: node.backups,
      onSharedRequests: node.onSharedRequests,
      evacuation: node.evacuation,
      clock: node.clock,
      catalogue: node.reader,
      shardOfGroup: (group) => shards.ownerOf(group),
      shardOfPartition: (stream, partition) => shards.ownerOf(shards.groupOf(stream, partition)),
      askAll: (name, ask) => poll.mqtt(name, ask),
      askOne: (shard, name, ask) => poll.mqttOf(shard, name, ask),
      askOwnShards: (question) => poll.some(this.#shards.onThisNode, () => question),
      askSpans: (owners, questionFor) => poll.some<'spans'>(owners, questionFor),
      watch: node.watch,
      dashboardLink: node.dashboardLink,
      askShards: (question) => poll.all(question),
      askAnyShard: (question) => poll.any(question),
      streams: {
        get all() {
          return node.catalogue.all;
        },
        describe: (name, tenant) => this.#describe(name, tenant),
        read: (stream, from, look) => this.#read(stream, from, look),
        seek: (stream, timestampMs) => this.#seek(stream, timestampMs),
        create: (stream, tenant) => this.#changed(() => node.catalogue.create(stream, tenant)),
        change: (name, changes, tenant, expected) => this.#alter(name, changes, tenant, expected),
        delete: (name, tenant) => this.#changed(() => node.catalogue.delete(name, tenant)),
      },
      sessions: {
        list: (ask) => this.#listSessions(ask),
        show: (key) => this.#showSession(key),
        delete: (key) => this.#deleteSession(key),
      },
      about: () => node.about(),
      ordersDone: async () => {
        const member = shards.plan === null ? undefined : await node.watch.asMember?.();
        await Promise.all([this.#threadsDone(), member?.feeds.pullNow()]);
      },
      askAny: (name, ask) => poll.mqttOfAny(name, ask),
      askCluster: (question) => node.askCluster(question),
      answer: (question, ask) => this.answer({ verb: 'ask', question, ask }),
      changeCatalogue: (commands) => this.changes.change(commands),
    };
    cluster?.serveNodes(async (request) => {
      const { answerPeer } = await import('./answers/peer-requests.js');
      return await answerPeer(this.#asked, () => this.#threadsDone(), request);
    });
  }

  /** For changes that do not come as a question. */
  get asked(): AskedNode {
    return this.#asked;
  }

  /** Checks the credentials of a request to RabbitMQ's management API. @throws BrokerError RMQ-1024. */
  async logIn(ask: LogInAsk): Promise<LoggedIn | null> {
    const outcome = await this.#asked.askAny('log-in', { ...ask, takesUnchecked: true });
    if (outcome !== null && 'uncheckedBecause' in outcome)
      throw new BrokerError('RMQ-1024', `(${outcome.uncheckedBecause}; try again later)`);
    return outcome;
  }

  /** When every shard has done what it was ordered before. */
  ordersDone(): Promise<void> {
    return this.#asked.ordersDone();
  }

  /** Asks the shards for one part of `/metrics`. */
  async samples(source: SampleSource): Promise<readonly NodeSample[]> {
    // These samples describe the whole cluster. One node exports them, so that sums over all nodes are right and alerts fire once.
    const { plan } = this.#shards;
    if (plan !== null && this.#node.cluster?.reportOf(0)?.leader !== plan.self) return [];
    const { SAMPLE_SOURCES } = await import('./answers/all-samples.js');
    return await SAMPLE_SOURCES[source](this.#asked);
  }

  /** @throws BrokerError RMQ-1018, RMQ-1022, RMQ-1023, RMQ-1024, and what answers of questions throw. */
  async answer(question: NodeQuestion): Promise<object> {
    const isAboutCluster = question.question.startsWith('cluster-');
    if (this.#node.isJoining?.() === true && !isAboutCluster)
      throw new BrokerError('RMQ-1029', '(this node is joining a cluster, and does not have its catalogue yet)');
    const { confirmations } = this.changes;
    const answer = await answerRequest(this.#asked, question);
    const { silent } = this.changes;
    // The commands that repair a cluster are given because nodes are down, so they need no notice of that.
    const isUnconfirmed = !isAboutCluster && this.changes.confirmations > confirmations && silent.length > 0;
    if (isUnconfirmed && 'text' in answer && (await auditedRequest(question)) !== null)
      return { ...answer, text: `${answer.text}. The change is not yet confirmed by ${this.#shards.text(silent)}` };
    if (this.#shards.plan === null || !('silent' in answer) || !Array.isArray(answer.silent) || answer.silent.length === 0) return answer;
    return { ...answer, silentNames: this.#shards.namesOf(answer.silent) };
  }

  /** Partitions of silent shards are missing. */
  async #describe(name: string, tenant?: string): Promise<StreamExtent> {
    const definition = this.#node.catalogue.find(name, tenant);
    if (definition === undefined) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
    const { bodies, silent } = await this.#poll.all({ kind: 'partitions', stream: definition.id });
    const known = new Map<number, PartitionExtent>();
    for (const [, extents] of bodies) for (const extent of extents) known.set(extent.partition, extent);
    const partitions: PartitionRow[] = [];
    for (let partition = 0; partition < definition.partitions; partition += 1) {
      const group = this.#shards.groupOf(definition.id, partition);
      const shard = this.#shards.ownerOf(group);
      if (silent.includes(shard)) continue;
      const extent = known.get(partition) ?? { partition, start: 0, end: 0, records: 0, bytes: 0 };
      partitions.push({ ...extent, shard, ...this.#shards.nodeField(shard), group });
    }
    return { definition, partitions, silent };
  }

  async #alter(name: string, changes: StreamChanges, tenant?: string, expected?: number): Promise<ChangedStream> {
    const { catalogue } = this.#node;
    const bytesBefore = catalogue.find(name, tenant)?.settings.retention.bytes ?? 0;
    const changed = await this.#changed(() => catalogue.alter(name, changes, tenant, expected));
    if (changes.retention_bytes !== undefined || bytesBefore === 0 || changed.definition.settings.retention.bytes > 0) return changed;
    const ended = `the default size limit of ${formatSize(bytesBefore)} per partition no longer applies; check that the disk is large enough`;
    return { ...changed, warnings: [...changed.warnings, ended] };
  }

  /**
   * `StreamCatalogue` only proposes, so that a silent shard does not hold up its queue of changes. This also waits after a refusal,
   * because "already exists" tells the caller that it may use the stream.
   */
  async #changed(change: () => Promise<StreamDefinition>): Promise<ChangedStream> {
    const { catalogue } = this.#node;
    const before = catalogue.all;
    const definition = await change().finally(() => this.changes.confirm());
    return { definition, warnings: warningsOfChange(before, catalogue.all, definition.tenant), silent: this.changes.silent };
  }

  /** @returns the shards of this node that did not confirm their orders. @throws BrokerError RMQ-1024 if it has no shards. */
  #threadsDone(): Promise<readonly ShardId[]> {
    return this.#shards.threads.length === 0 ? Promise.reject(noShards()) : this.changes.threadsDone();
  }

  async #read(
    stream: StreamId,
    from: readonly PartitionPlace[],
    look: RecordLook | null,
  ): Promise<Silent & { readonly partitions: readonly PartitionPage[] }> {
    const definition = this.#streamOf(stream);
    const byShard = new Map<ShardId, PartitionPlace[]>();
    for (const place of from) {
      if (place[0] >= definition.partitions)
        throw new BrokerError('RMQ-1023', `(partition ${place[0]} of stream "${definition.name}", which has ${definition.partitions})`);
      const shard = this.#asked.shardOfPartition(stream, place[0]);
      const places = byShard.get(shard);
      if (places === undefined) byShard.set(shard, [place]);
      else places.push(place);
    }
    const bytesMax = Math.ceil(PAGE_BYTES / Math.max(1, byShard.size));
    const { bodies, silent } = await this.#poll.some([...byShard.keys()], (shard) => {
      return { kind: 'read', stream, from: byShard.get(shard) ?? [], bytesMax, look };
    });
    return { partitions: bodies.flatMap(([, pages]) => pages), silent };
  }

  async #seek(stream: StreamId, timestampMs: number): Promise<Silent & { readonly places: readonly PartitionPlace[] }> {
    this.#streamOf(stream);
    const { bodies, silent } = await this.#poll.all({ kind: 'seek', stream, timestampMs });
    return { places: bodies.flatMap(([, places]) => places), silent };
  }

  async #listSessions(ask: SessionsAsk): Promise<Silent & { readonly sessions: readonly SessionRow[]; readonly total: number }> {
    const { bodies, silent } = await this.#poll.all({ kind: 'sessions', ask });
    const total = bodies.reduce((sum, [, { total: ofShard }]) => sum + ofShard, 0);
    const all = bodies.flatMap(([shard, { sessions }]) => sessions.map((session) => ({ shard, session })));
    all.sort((a, b) => b.session.rank - a.session.rank || (a.session.key < b.session.key ? -1 : 1));
    const first = all.slice(0, ask.limit);
    const waiting = await this.#waitingOf(
      first.map(({ session }) => session),
      BACKLOG_OF_LIST_MAX,
    );
    const sessions = first.map(({ shard, session: { position: _, ...session } }, index) => ({
      shard,
      ...this.#shards.nodeField(shard),
      ...session,
      ...waiting.counts[index],
    }));
    return { sessions, total, silent: [...new Set([...silent, ...waiting.silent])] };
  }

  async #showSession(clientId: string): Promise<Silent & { readonly session: SessionPage }> {
    const { bodies, silent } = await this.#poll.all({ kind: 'session', clientId });
    for (const [shard, session] of bodies) {
      if (session === null) continue;
      const filters = session.filters.map(({ filter }) => filter);
      const [waiting, shared] = await Promise.all([
        this.#waitingOf([session], BACKLOG_MAX),
        findSharedDrops(this.#asked, session.tenant, filters),
      ]);
      const { position: _, ...shown } = session;
      const cursors = shown.cursors.map(({ group, ...rest }) => ({ group, owner: this.#asked.shardOfGroup(group), ...rest }));
      const counters = { ...shown.counters, gap: shown.counters.gap + waiting.counts[0].drops - shown.drops };
      const sharedDrops = shared.drops.map(({ filter, reason, count, lastAtMs }) => ({ filter, reason, count, lastAtMs }));
      return {
        session: { shard, ...this.#shards.nodeField(shard), ...shown, cursors, counters, ...waiting.counts[0], sharedDrops },
        silent: [...new Set([...waiting.silent, ...shared.silent])],
      };
    }
    throw this.#noSession(clientId, silent);
  }

  async #deleteSession(clientId: string): Promise<{ readonly clientId: string }> {
    const { bodies, silent } = await this.#poll.all({ kind: 'session', clientId });
    const holder = bodies.find(([, session]) => session !== null)?.[0];
    if (holder === undefined) throw this.#noSession(clientId, silent);
    const ended = await this.#node.enquiries.ask(holder, { kind: 'end-session', clientId });
    if (ended === null)
      throw new BrokerError('RMQ-1024', `(${this.#shards.text([holder])} has the session "${clientId}"; the deletion may still complete)`);
    if (!ended.body) throw this.#noSession(clientId, []);
    return { clientId };
  }

  /** Messages that wait for each of the sessions, in memory and in the logs of all shards. The drops include what those logs have lost. */
  async #waitingOf(
    sessions: readonly SessionSummary[],
    countMax: number,
  ): Promise<Silent & { readonly counts: readonly (Waiting & { readonly drops: number })[] }> {
    const behind = sessions.flatMap(({ position }, index) => (position === null ? [] : [{ position, index }]));
    const positions = behind.map(({ position }): SessionPosition => position);
    const owners = new Set(positions.flatMap(({ groups }) => groups.map(([group]) => this.#asked.shardOfGroup(group))));
    const { bodies, silent } = await this.#poll.some([...owners], () => ({ kind: 'backlogs', positions, countMax }));
    const counts = sessions.map(({ queued, drops }) => ({ waiting: queued, waitsMore: false, drops }));
    for (const [, backlogs] of bodies)
      for (const [at, { count, isMore, lost = 0 }] of backlogs.entries()) {
        const of = counts[behind[at].index];
        of.waiting += count;
        of.waitsMore ||= isMore;
        of.drops += lost;
      }
    return { counts, silent };
  }

  #streamOf(stream: StreamId): StreamDefinition {
    const definition = this.#node.reader.streamOfId(stream);
    if (definition === null) throw new BrokerError('RMQ-1023', '(the stream was deleted during the request)');
    return definition;
  }

  #noSession(clientId: string, silent: readonly ShardId[]): BrokerError {
    if (silent.length > 0)
      return new BrokerError('RMQ-1024', `(${this.#shards.silenceText(silent)}; no other shard has the session "${clientId}")`);
    return new BrokerError('RMQ-1023', `(session "${clientId}")`);
  }
}
