import { join } from 'node:path';
import type { RefusalNote } from '../../../auth/audit/access-events.js';
import type { Clock } from '../../../base/clock.js';
import { describeError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { Settings } from '../../../settings/schema.js';
import { AuditLog } from '../../../telemetry/audit/audit-log.js';
import type { ThreadCatalogue } from '../threads/thread-catalogue.js';
import { AUDITED_KINDS, type AuditedRequest, isUnauditedKey, recordOf, type WitnessedChange } from './audited-changes.js';
import { boundedEntry } from './bounded-entry.js';

const QUEUE_MAX = 10_000;
/** Refused requests of one caller that are recorded in a minute, so that a viewer cannot push older records out. The rest is counted. */
const REFUSALS_PER_MINUTE_MAX = 60;
const MINUTE_MS = 60_000;

export interface AuditTrailParts {
  /** Those in force. */
  readonly settings: () => Settings;
  readonly catalogue: ThreadCatalogue;
  readonly clock: Clock;
  readonly log: Logger;
  /** Hears what is recorded. */
  readonly tell: (event: string, fields: object) => void;
  /** Sends requests that have changed the catalogue to the other nodes, which would otherwise record the changes without an author. */
  readonly share: (requests: readonly object[]) => void;
}

/** What goes into the audit log of this node: clients that were refused, and what operators changed. On the main thread. */
export class AuditTrail {
  readonly #parts: AuditTrailParts;
  /** Null: nothing was written yet. */
  #audit: AuditLog | null = null;
  /** Refused requests in the current minute, by their caller. */
  readonly #refusals = new Map<string, number>();
  #refusalsSinceMs = 0;

  constructor(parts: AuditTrailParts) {
    this.#parts = parts;
    this.#record('node.started', { node: parts.settings().node.id });
    for (const kind of AUDITED_KINDS)
      parts.catalogue.follow(kind, (change) => {
        if (change !== 'reset' && !isUnauditedKey(change.key)) this.#record(...recordOf(change));
      });
  }

  /** Others are about to be in force: the log itself says where it has a gap. @throws BrokerError or a system's error if it cannot be opened. */
  beforeSettings({ audit }: Settings): void {
    const isOn = this.#parts.settings().audit.enabled;
    if (isOn && !audit.enabled) this.#record('audit.stopped', {});
    if (!isOn && audit.enabled) this.#open().record('audit.resumed', {});
  }

  /** @param uncounted refusals that are in no note. */
  onRefusals(refusals: readonly RefusalNote[], uncounted: number): void {
    for (const { what, ...fields } of refusals) this.#record(`${what}.refused`, fields);
    if (uncounted > 0) this.#record('refusals.uncounted', { count: uncounted });
  }

  /** Records a request with its outcome. @param by the caller, and the interface that it used. */
  async witness(change: AuditedRequest, by: string, answer: Promise<object>): Promise<object> {
    const { revision } = this.#parts.catalogue.reader;
    try {
      const done = await answer;
      this.#record('operator.done', { ...change, by });
      if (this.#parts.catalogue.reader.revision !== revision) this.#share([{ ...change, by }]);
      return done;
    } catch (error) {
      this.#record('operator.failed', { ...change, by, error: describeError(error) });
      throw error;
    }
  }

  /** Somebody signed in to the HTTP API, or was refused. */
  noteSignIn(by: string, error: string | null): void {
    if (error === null) this.#record('operator.signed-in', { by });
    else this.#record('operator.refused', { by, error });
  }

  /** A known caller of the HTTP API lacks the rights for a request. @param request its operation, or its method and path. */
  noteForbidden(by: string, request: string, error: string): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#refusalsSinceMs >= MINUTE_MS) {
      this.#endRefusals();
      this.#refusalsSinceMs = nowMs;
    }
    const count = (this.#refusals.get(by) ?? 0) + 1;
    this.#refusals.set(by, count);
    if (count <= REFUSALS_PER_MINUTE_MAX) this.#record('request.refused', { by, request, error });
  }

  #endRefusals(): void {
    for (const [by, count] of this.#refusals)
      if (count > REFUSALS_PER_MINUTE_MAX) this.#record('refusals.uncounted', { by, count: count - REFUSALS_PER_MINUTE_MAX });
    this.#refusals.clear();
  }

  /** Another node has carried out these requests. */
  onShared(requests: readonly object[]): void {
    for (const request of requests) this.#record('operator.done', request);
  }

  #share(requests: readonly object[]): void {
    const node = this.#parts.settings().node.id;
    if (requests.length > 0) this.#parts.share(requests.map((request) => boundedEntry('operator.done', { ...request, node })));
  }

  /** Settings were read again: what that did, or why they were refused. */
  noteReload(by: string, outcome: object): void {
    this.#record('error' in outcome ? 'settings.refused' : 'settings.reloaded', { by, ...outcome });
  }

  noteBackup(event: string, by: string, fields: object): void {
    this.#record(event, { by, ...fields });
  }

  /** Changes that came by gRPC, on this node. */
  onChanged(changes: readonly WitnessedChange[]): void {
    for (const { error, ...change } of changes)
      if (error === null) this.#record('operator.done', change);
      else this.#record('operator.failed', { ...change, error });
    this.#share(changes.flatMap(({ error, ...change }) => (error === null ? [change] : [])));
  }

  async close(): Promise<void> {
    this.#endRefusals();
    this.#record('node.stopped', { node: this.#parts.settings().node.id });
    await this.#audit?.close();
  }

  #record(event: string, fields: object): void {
    if (!this.#parts.settings().audit.enabled) return;
    const entry = boundedEntry(event, fields);
    this.#open().record(event, entry);
    this.#parts.tell(event, entry);
  }

  #open(): AuditLog {
    const { settings, clock, log } = this.#parts;
    this.#audit ??= new AuditLog({
      directory: join(settings().data_path, 'audit'),
      get fileBytesMax() {
        return settings().audit.file_bytes_max;
      },
      get filesMax() {
        return settings().audit.files_max;
      },
      queueMax: QUEUE_MAX,
      clock,
      log,
    });
    return this.#audit;
  }
}
