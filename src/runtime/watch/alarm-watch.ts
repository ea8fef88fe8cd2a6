import { MACHINE } from '../../base/machine.js';
import type { AlarmSettings } from '../../settings/watch-schema.js';
import { freeBytesOf, mibText } from '../data-directory/free-space.js';
import { residentBytes } from '../threads/resident-memory.js';
import { type CertificateTerm, faultOfTerm, subjectOf } from '../tls/certificate-terms.js';
import type { AlarmState, Alarms } from './alarms.js';
import type { PublishCount } from './publish-counts.js';

/** How often it looks. */
const LOOK_MS = 1000;
/** A share must fall so far below its threshold to be well again, in per cent of all. */
const SLACK_PERCENT = 5;
/** Free space must rise so far above its threshold. */
const SLACK_FACTOR = 1.1;
/** Share of the life of a revocation list. */
const LIST_SHARE = 0.1;
/** Publishes are judged in samples of at least this many, so that a few refusals on a quiet node raise nothing. */
const SAMPLE_PUBLISHES = 20;
/** A sample that is still too small after this time ends the alarm. */
const SAMPLE_MS_MAX = 10_000;
const REFUSED_PERCENT_HIGH = 50;

export interface WatchedShard {
  readonly isShedding: boolean;
  /** It sheds because of the memory limit, not because it lags. */
  readonly shedsForMemory: boolean;
  /** Rises while its memory budgets are short. */
  readonly memoryShortages: number;
  readonly isJournalFull: boolean;
}

/** What the node knows of itself. */
export interface WatchedNode {
  readonly connections: number;
  readonly connectionsMax: number;
  readonly isShortOfDescriptors: boolean;
  readonly shards: readonly WatchedShard[];
  readonly publishes: readonly PublishCount[];
  readonly certificates: readonly CertificateTerm[];
  /** Sources of authentication, by their names in the settings. */
  readonly sources: readonly { readonly name: string; readonly isDown: boolean }[];
}

/** What the system says of the process. */
export interface ProcessFacts {
  /** Microseconds of processor time since it started. */
  cpuMicroseconds(): number;
  memoryBytes(): number;
  memoryBytesMax(): number;
  readonly dataPath: string;
  /** Usage of its disk; null: not known. */
  freeBytes(): number | null;
  readonly cores: number;
}

/** Looks at the node each second and tells `Alarms` what it sees. On the main thread. */
export class AlarmWatch {
  readonly #alarms: Alarms;
  readonly #settings: () => AlarmSettings;
  readonly #facts: ProcessFacts;
  readonly #node: () => WatchedNode;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #cpuMicroseconds = 0;
  /** By shard, as of the last look. */
  readonly #memoryShortages: number[] = [];
  /** By protocol: the counts when the current sample began, and the result of the sample before it. */
  readonly #samples = new Map<string, { readonly start: PublishCount; readonly startMs: number; readonly percent: number }>();

  constructor(alarms: Alarms, settings: () => AlarmSettings, facts: ProcessFacts, node: () => WatchedNode) {
    this.#alarms = alarms;
    this.#settings = settings;
    this.#facts = facts;
    this.#node = node;
  }

  /** @param nowMs since the epoch; @param monotonicMs of a clock that never goes back. */
  tick(nowMs: number, monotonicMs: number): void {
    if (!this.#settings().enabled || monotonicMs - this.#lookedMs < LOOK_MS) return;
    this.#lookAtProcess(nowMs, monotonicMs - this.#lookedMs);
    this.#lookedMs = monotonicMs;
    this.#lookAtNode(nowMs);
    this.#alarms.tick(nowMs);
  }

  #lookAtProcess(nowMs: number, elapsedMs: number): void {
    const alarms = this.#alarms;
    const { cpu_high, memory_high, disk_free_low } = this.#settings();
    const cpu = this.#facts.cpuMicroseconds();
    if (Number.isFinite(elapsedMs)) {
      const percent = (cpu - this.#cpuMicroseconds) / (elapsedMs * 10 * this.#facts.cores);
      alarms.look('high-cpu', '', shareState(percent, cpu_high), () => `${Math.round(percent)} % of ${this.#facts.cores} cores`, nowMs);
    }
    this.#cpuMicroseconds = cpu;
    const [used, all] = [this.#facts.memoryBytes(), this.#facts.memoryBytesMax()];
    const memory = (used * 100) / all;
    alarms.look('high-memory', '', shareState(memory, memory_high), () => `${mibText(used)} of ${mibText(all)}`, nowMs);
    const free = this.#facts.freeBytes();
    if (free === null) return;
    const state = free < disk_free_low ? 'bad' : free < disk_free_low * SLACK_FACTOR ? 'between' : 'good';
    alarms.look('disk-low', '', state, () => this.#diskText(free), nowMs);
  }

  #lookAtNode(nowMs: number): void {
    const alarms = this.#alarms;
    const { connections, connectionsMax, isShortOfDescriptors, shards, publishes, certificates, sources } = this.#node();
    const { connections_high, certificate_expires_within } = this.#settings();
    const share = (connections * 100) / connectionsMax;
    const isFull = shareState(share, connections_high);
    alarms.look('connections-high', '', isFull, () => `${connections} of ${connectionsMax}`, nowMs);
    alarms.look('descriptors-short', '', stateOf(isShortOfDescriptors), () => `with ${connections} connections`, nowMs);
    for (const [shard, { isShedding, shedsForMemory, memoryShortages, isJournalFull }] of shards.entries()) {
      const subject = `shard ${shard}`;
      const cause = shedsForMemory ? 'the process has reached its memory limit' : 'it has more to do than it can';
      alarms.look('overload-shedding', subject, stateOf(isShedding), () => `${subject}: ${cause}`, nowMs);
      if (memoryShortages !== (this.#memoryShortages[shard] ?? 0))
        alarms.happened('memory-short', subject, `${subject}; mqtt.overload.memory_max sizes the buffers`, nowMs);
      this.#memoryShortages[shard] = memoryShortages;
      alarms.look('disk-full', subject, stateOf(isJournalFull), () => this.#diskText(this.#facts.freeBytes()), nowMs);
    }
    for (const count of publishes) this.#lookAtPublishes(count, nowMs);
    for (const term of certificates) {
      const subject = subjectOf(term);
      const fault = faultOfTerm(term, nowMs);
      const isNear = fault !== null || term.notAfterMs - nowMs < noticeOf(term, certificate_expires_within);
      const message = (): string => `${subject}${fault === null ? ` ends at ${new Date(term.notAfterMs).toISOString()}` : `: ${fault}`}`;
      alarms.look('certificate-expiring', subject, stateOf(isNear), message, nowMs);
    }
    for (const { name, isDown } of sources) alarms.look('authentication-source-down', name, stateOf(isDown), () => name, nowMs);
  }

  #lookAtPublishes(count: PublishCount, nowMs: number): void {
    const { protocol } = count;
    let sample = this.#samples.get(protocol) ?? { start: count, startMs: nowMs, percent: 0 };
    const received = count.received - sample.start.received;
    if (received >= SAMPLE_PUBLISHES || nowMs - sample.startMs >= SAMPLE_MS_MAX) {
      const percent = received < SAMPLE_PUBLISHES ? 0 : Math.min(100, ((count.refused - sample.start.refused) * 100) / received);
      sample = { start: count, startMs: nowMs, percent };
    }
    this.#samples.set(protocol, sample);
    const { percent } = sample;
    const message = (): string => `${Math.round(percent)} % of those over ${protocol}; the metrics of drops and failed requests say why`;
    this.#alarms.look('publishes-refused', protocol, shareState(percent, REFUSED_PERCENT_HIGH), message, nowMs);
  }

  #diskText(free: number | null): string {
    return `${free === null ? '' : `${mibText(free)} are free on `}the disk of ${this.#facts.dataPath}`;
  }
}

/** Facts of this process, and of the disk of a directory. */
export function processFacts(dataPath: string): ProcessFacts {
  return {
    cores: MACHINE.cpus,
    cpuMicroseconds: () => {
      const { user, system } = process.cpuUsage();
      return user + system;
    },
    memoryBytes: residentBytes,
    memoryBytesMax: () => MACHINE.memoryBytes,
    dataPath,
    freeBytes: () => freeBytesOf(dataPath),
  };
}

function shareState(percent: number, high: number): AlarmState {
  return percent > high ? 'bad' : percent > high - SLACK_PERCENT ? 'between' : 'good';
}

/** Lists of revoked certificates live for days and are renewed long before their end: one that was not is one with little time left. */
function noticeOf({ kind, notBeforeMs, notAfterMs }: CertificateTerm, expiresWithinMs: number): number {
  return kind === 'revoked-list' ? Math.min(expiresWithinMs, (notAfterMs - notBeforeMs) * LIST_SHARE) : expiresWithinMs;
}

function stateOf(isBad: boolean): AlarmState {
  return isBad ? 'bad' : 'good';
}
