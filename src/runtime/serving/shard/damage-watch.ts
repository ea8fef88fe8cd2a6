import { join } from 'node:path';
import { lanesOf } from '../../../journal/placement.js';
import { Scrub, type ScrubTarget } from '../../../journal/verify/scrub.js';
import type { ScrubHost } from '../../../storage/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { Member } from './member.js';
import type { DamageReport, ShardHandOver } from './orders.js';
import type { ShardParts } from './parts.js';

/** A report outlasts its damage by this time, so that the main thread sees it even if the repair is quick. */
const REPORT_MS = 10_000;

/** Runs the scrub of a shard's thread, and collects all damage that the thread finds for the alarm `journal-damaged`. */
export class DamageWatch {
  readonly scrub: Scrub;
  readonly #parts: ShardParts;
  readonly #shard: number;
  readonly #reports = new Map<string, DamageReport & { readonly untilMs: number }>();
  #corruptEntries = 0;

  constructor(parts: ShardParts, handOver: ShardHandOver, member: Member | null) {
    const { clock, log, journal, platform, metrics } = parts;
    const { shard, shape, peers } = handOver;
    this.#parts = parts;
    this.#shard = shard;
    const targets: ScrubTarget[] = [];
    for (const [at, lane] of (member === null ? lanesOf(shard, shape, peers.length) : []).entries()) {
      const { store } = journal.lanes[at];
      targets.push({ subject: `lane ${lane}`, store });
      const { missingFiles = [] } = store;
      if (missingFiles.length > 0) this.note(`lane ${lane}`, describeMissing(missingFiles));
      if (store.hasLostWrites === true) this.note(`lane ${lane}`, 'a part of the write-ahead log could not be read');
    }
    const { scrubTable } = platform;
    if (shard === 0 && scrubTable !== undefined) {
      const scrub = async (host: ScrubHost): Promise<void> => void (await scrubTable(join(handOver.settings.data_path, 'metadata'), host));
      targets.push({ subject: 'catalogue', store: { scrub, list: () => [] } });
    }
    const count = (slot: number, amount: number): void => {
      metrics.counts[slot] += amount;
    };
    this.scrub = new Scrub({
      clock,
      loop: platform.loop,
      random: platform.random,
      log,
      targets: () => (member === null ? targets : [...targets, ...member.scrubTargets()]),
      bytesPerSecond: () => handOver.settings.journal.scrub_rate / peers.length,
      intervalMs: () => handOver.settings.journal.scrub_interval,
      onRead: (bytes) => count(COUNT.scrubBytes, bytes),
      onPassEnded: () => count(COUNT.scrubPasses, 1),
      onFound: () => count(COUNT.scrubFindings, 1),
      onDamaged: (subject, why) => this.note(subject, why),
    });
  }

  get reports(): DamageReport[] {
    return Array.from(this.#reports.values(), ({ subject, why }) => ({ subject, why }));
  }

  /** The first reason stays, because later ones describe its consequences. */
  note(subject: string, why: string): void {
    const untilMs = this.#parts.clock.monotonicMs() + REPORT_MS;
    this.#reports.set(subject, { subject, why, ...this.#reports.get(subject), untilMs });
  }

  /** Called each second. */
  look(): void {
    const { clock, journal } = this.#parts;
    this.scrub.review();
    if (journal.corruptEntries > this.#corruptEntries) this.note(`shard ${this.#shard}`, 'records cannot be read; the log names them');
    this.#corruptEntries = journal.corruptEntries;
    for (const { subject, untilMs } of this.#reports.values()) if (untilMs < clock.monotonicMs()) this.#reports.delete(subject);
  }
}

function describeMissing(files: readonly string[]): string {
  return files.length === 1 ? `${files[0]} is missing` : `${files.length} files are missing, the first of which is ${files[0]}`;
}
