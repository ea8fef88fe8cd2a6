import { MACHINE } from '../../../base/machine.js';
import type { AlarmSettings } from '../../../settings/watch-schema.js';
import { DROP_REASONS, type DropName } from '../../../telemetry/metrics/drops.js';
import { mibText } from '../../core/data-directory/free-space.js';
import { residentBytes } from '../../core/threads/resident-memory.js';
import { type CertificateTerm, faultOfTerm, subjectOf } from '../../core/tls/certificate-terms.js';
import type { AlarmState, Alarms } from './alarms.js';
import { type DiskOutlook, SHORT_WINDOW_MS } from './disk-forecast.js';
import { mainReason, type PublishCount } from './publish-counts.js';

/** How often it looks. */
const LOOK_MS = 1000;
/** A share must fall so far below its threshold to be well again, in per cent of all. */
const SLACK_PERCENT = 5;
/** Free space must rise so far above its threshold. */
const SLACK_FACTOR = 1.1;
/** The forecast must rise to this multiple of its threshold to end the alarm, because it varies with the load. */
const FORECAST_SLACK_FACTOR = 2;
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
  readonly encryptionFault?: string | null;
  /** The number of connectors and bridges that wait for `node resume`. */
  readonly pausedByRestore?: number;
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
  /** The disk of the data directory; null if it cannot be measured. */
  disk(): DiskOutlook | null;
  readonly cores: number;
}

/** The counts when the current sample of publishes began, and the result of the sample before it. */
interface PublishSample {
  readonly start: PublishCount;
  readonly startMs: number;
  readonly percent: number;
  readonly reason: DropName | null;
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
  /** The last sample of each protocol. */
  readonly #samples = new Map<string, PublishSample>();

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
    this.#lookAtDisk(nowMs);
    this.#lookAtNode(nowMs);
    this.#alarms.tick(nowMs);
  }

  #lookAtProcess(nowMs: number, elapsedMs: number): void {
    const alarms = this.#alarms;
    const { cpu_high, memory_high } = this.#settings();
    const cpu = this.#facts.cpuMicroseconds();
    if (Number.isFinite(elapsedMs)) {
      const percent = (cpu - this.#cpuMicroseconds) / (elapsedMs * 10 * this.#facts.cores);
      const message = (): string => `CPU use is ${Math.round(percent)} % of ${this.#facts.cores} cores`;
      alarms.look('high-cpu', '', shareState(percent, cpu_high), message, nowMs);
    }
    this.#cpuMicroseconds = cpu;
    const [used, all] = [this.#facts.memoryBytes(), this.#facts.memoryBytesMax()];
    const memory = (used * 100) / all;
    alarms.look('high-memory', '', shareState(memory, memory_high), () => `memory use is ${mibText(used)} of ${mibText(all)}`, nowMs);
  }

  #lookAtDisk(nowMs: number): void {
    const disk = this.#facts.disk();
    if (disk === null) return;
    const { disk_free_low, disk_full_within } = this.#settings();
    const lowState = floorState(disk.freeBytes, disk_free_low, SLACK_FACTOR);
    this.#alarms.look('disk-low', '', lowState, () => this.#diskText('is nearly full'), nowMs);
    // A forecast from the first minutes after a start would mistake clients that catch up for a trend.
    const fullInMs = (disk.observedMs < SHORT_WINDOW_MS ? null : disk.fullInMs) ?? Number.POSITIVE_INFINITY;
    const message = (): string => this.#diskText(fullInMs === 0 ? 'is full' : `will be full in about ${roughTime(fullInMs)}`);
    this.#alarms.look('disk-filling', '', floorState(fullInMs, disk_full_within, FORECAST_SLACK_FACTOR), message, nowMs);
  }

  #lookAtNode(nowMs: number): void {
    const alarms = this.#alarms;
    const {
      connections,
      connectionsMax,
      isShortOfDescriptors,
      shards,
      publishes,
      certificates,
      sources,
      encryptionFault = null,
      pausedByRestore = 0,
    } = this.#node();
    const { connections_high, certificate_expires_within } = this.#settings();
    const share = (connections * 100) / connectionsMax;
    const isFull = shareState(share, connections_high);
    alarms.look('connections-high', '', isFull, () => `${connections} of ${connectionsMax} connections are in use`, nowMs);
    const noDescriptors = (): string => `no file descriptors are left at ${connections} connections`;
    alarms.look('descriptors-short', '', stateOf(isShortOfDescriptors), noDescriptors, nowMs);
    for (const [shard, { isShedding, shedsForMemory, memoryShortages, isJournalFull }] of shards.entries()) {
      const subject = `shard ${shard}`;
      const cause = shedsForMemory ? '(memory): the process has reached its memory limit' : '(CPU): its event loop is delayed';
      alarms.look('overload-shedding', subject, stateOf(isShedding), () => `${subject} is overloaded ${cause}`, nowMs);
      if (memoryShortages !== (this.#memoryShortages[shard] ?? 0))
        alarms.happened('memory-short', subject, `${subject} ran out of memory for client buffers`, nowMs);
      this.#memoryShortages[shard] = memoryShortages;
      alarms.look('disk-full', subject, stateOf(isJournalFull), () => this.#diskText('is full'), nowMs);
    }
    for (const count of publishes) this.#lookAtPublishes(count, nowMs);
    for (const term of certificates) {
      const subject = subjectOf(term);
      const fault = faultOfTerm(term, nowMs);
      const isNear = fault !== null || term.notAfterMs - nowMs < noticeOf(term, certificate_expires_within);
      const message = (): string => `${subject}${fault === null ? ` expires at ${new Date(term.notAfterMs).toISOString()}` : `: ${fault}`}`;
      alarms.look('certificate-expiring', subject, stateOf(isNear), message, nowMs);
    }
    alarms.look('encryption-key-missing', '', stateOf(encryptionFault !== null), () => encryptionFault ?? '', nowMs);
    const paused = (): string => `connectors and bridges (${pausedByRestore}) are paused until \`robust-ctl node resume\``;
    alarms.look('restore-paused', '', stateOf(pausedByRestore > 0), paused, nowMs);
    for (const { name, isDown } of sources)
      alarms.look('authentication-source-down', name, stateOf(isDown), () => `authentication source ${name} does not answer`, nowMs);
  }

  #lookAtPublishes(count: PublishCount, nowMs: number): void {
    const { protocol } = count;
    let sample = this.#samples.get(protocol) ?? { start: count, startMs: nowMs, percent: 0, reason: null };
    const received = count.received - sample.start.received;
    if (received >= SAMPLE_PUBLISHES || nowMs - sample.startMs >= SAMPLE_MS_MAX) {
      const percent = received < SAMPLE_PUBLISHES ? 0 : Math.min(100, ((count.refused - sample.start.refused) * 100) / received);
      sample = { start: count, startMs: nowMs, percent, reason: mainReason(sample.start, count) };
    }
    this.#samples.set(protocol, sample);
    const { percent, reason } = sample;
    const cause = reason === null ? '' : `, mostly as ${DROP_REASONS[reason].reason}: ${DROP_REASONS[reason].sentence}`;
    const message = (): string => `${Math.round(percent)} % of the publishes over ${protocol} are refused${cause}`;
    this.#alarms.look('publishes-refused', protocol, shareState(percent, REFUSED_PERCENT_HIGH), message, nowMs);
  }

  #diskText(state: string): string {
    const disk = this.#facts.disk();
    return `the disk of ${this.#facts.dataPath} ${state}${disk === null ? '' : `; ${mibText(disk.freeBytes)} are free`}`;
  }
}

/** Facts of this process, and of the disk of a directory. */
export function processFacts(dataPath: string, disk: ProcessFacts['disk']): ProcessFacts {
  return {
    cores: MACHINE.cpus,
    cpuMicroseconds: () => {
      const { user, system } = process.cpuUsage();
      return user + system;
    },
    memoryBytes: residentBytes,
    memoryBytesMax: () => MACHINE.memoryBytes,
    dataPath,
    disk,
  };
}

export function shareState(percent: number, high: number): AlarmState {
  return percent > high ? 'bad' : percent > high - SLACK_PERCENT ? 'between' : 'good';
}

/** Judges a value that must not fall below `floor`. */
function floorState(value: number, floor: number, slackFactor: number): AlarmState {
  return value < floor ? 'bad' : value < floor * slackFactor ? 'between' : 'good';
}

function roughTime(milliseconds: number): string {
  const minutes = Math.ceil(milliseconds / 60_000);
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
}

/** Lists of revoked certificates live for days and are renewed long before their end: one that was not is one with little time left. */
function noticeOf({ kind, notBeforeMs, notAfterMs }: CertificateTerm, expiresWithinMs: number): number {
  return kind === 'revoked-list' ? Math.min(expiresWithinMs, (notAfterMs - notBeforeMs) * LIST_SHARE) : expiresWithinMs;
}

function stateOf(isBad: boolean): AlarmState {
  return isBad ? 'bad' : 'good';
}
