import { joinCheckpointStatuses } from '../../../journal/checkpoints/checkpoint-pace.js';
import type { CheckpointStatus } from '../../../journal/checkpoints/ports.js';
import type { RemoteSettings } from '../../../settings/storage-schema.js';
import { mibText } from '../../core/data-directory/free-space.js';
import type { StorageStatus } from '../../serving/storage/status.js';
import { joinSummaries, type TieringSummary } from '../../serving/storage/tiering-summary.js';
import type { AlarmState, Alarms } from './alarms.js';

/** Uploads lag when a record has waited for this multiple of `upload_interval`, and for the time that an upload may take. */
const LAG_FACTOR = 1.5;
const UPLOAD_MS = 30_000;
/** They also lag when more bytes wait than the log groups upload and collect at once, for this long. */
const BACKLOG_MS = 2 * 60_000;
const OBJECTS_PER_LOG_GROUP = 2;
const OBJECTS_SPARE = 2;

/** Raises the alarms about the remote store and about tiering on this node. */
export class StoreAlarms {
  readonly #alarms: Alarms;
  /** Objects that have an alarm, or may get one. */
  readonly #objects = new Set<string>();
  #backlogSinceMs: number | null = null;

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Call it once a second. @param status null without `storage.remote.url`. @param summaries one for each shard that has reported. */
  look(status: StorageStatus | null, summaries: readonly TieringSummary[], settings: RemoteSettings, nowMs: number): void {
    if (status === null) {
      const message = (): string => {
        const { streams, remoteBytes } = joinSummaries(summaries);
        return `storage.remote.url is not set, but streams need it (${streams.length} on this node, with ${mibText(remoteBytes)} in the store)`;
      };
      this.#alarms.look('store-not-configured', '', summaries.length > 0 ? 'bad' : 'good', message, nowMs);
      return;
    }
    this.#lookAtStore(status, nowMs);
    this.#lookAtObjects(status, nowMs);
    this.#lookAtLag(summaries, settings, nowMs);
  }

  /** Call it once a second. Every attempt has a deadline, so a checkpoint that hangs has a fault too. */
  lookAtCheckpoints(catalogue: CheckpointStatus | undefined, summaries: readonly TieringSummary[], nowMs: number): void {
    const { ageMs = null, fault = null } = joinCheckpointStatuses([catalogue, ...summaries.map(({ checkpoint }) => checkpoint)]) ?? {};
    const since = ageMs === null ? '' : ` for ${Math.round(ageMs / 1000)} s`;
    this.#alarms.look(
      'checkpoint-failing',
      '',
      fault === null ? 'good' : 'bad',
      () => `no checkpoint was written${since}: ${fault}`,
      nowMs,
    );
  }

  #lookAtStore({ state, url, lastFault }: StorageStatus, nowMs: number): void {
    const failing: AlarmState = state === 'failing' ? 'bad' : state === 'starting' ? 'between' : 'good';
    const foreign: AlarmState = state === 'foreign' ? 'bad' : state === 'ok' ? 'good' : 'between';
    this.#alarms.look('store-failing', '', failing, () => `the store ${url} fails (${lastFault?.fault}): ${lastFault?.message}`, nowMs);
    this.#alarms.look('store-foreign', '', foreign, () => `${url}: ${lastFault?.message}`, nowMs);
  }

  #lookAtObjects({ badObjects }: StorageStatus, nowMs: number): void {
    for (const { name } of badObjects) this.#objects.add(name);
    for (const name of this.#objects) {
      const bad = badObjects.find((object) => object.name === name);
      const message = (): string => `the object ${name} is ${bad?.fault}: ${bad?.message}`;
      this.#alarms.look('object-unreadable', name, bad === undefined ? 'good' : 'bad', message, nowMs);
      if (bad === undefined && !this.#alarms.active.some(({ subject }) => subject === name)) this.#objects.delete(name);
    }
  }

  #lookAtLag(summaries: readonly TieringSummary[], { upload_interval, object_bytes }: RemoteSettings, nowMs: number): void {
    const isLate = summaries.some(({ lagMs }) => lagMs > upload_interval * LAG_FACTOR + UPLOAD_MS);
    const hasBacklog = summaries.some(
      ({ lagBytes, logGroups }) => lagBytes > object_bytes * (logGroups * OBJECTS_PER_LOG_GROUP + OBJECTS_SPARE),
    );
    this.#backlogSinceMs = hasBacklog ? (this.#backlogSinceMs ?? nowMs) : null;
    const isBehind = this.#backlogSinceMs !== null && nowMs - this.#backlogSinceMs >= BACKLOG_MS;
    const message = (): string => {
      const { lagBytes, lagMs, uploadFault } = joinSummaries(summaries);
      const cause = uploadFault === null ? '' : `; the last upload failed: ${uploadFault}`;
      return `${mibText(lagBytes)} wait for their upload, the oldest for ${Math.round(lagMs / 1000)} s${cause}`;
    };
    this.#alarms.look('upload-lagging', '', isLate || isBehind ? 'bad' : 'good', message, nowMs);
  }
}
