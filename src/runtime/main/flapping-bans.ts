import type { ConnectNote } from '../../auth/audit/access-events.js';
import { FlappingCounts } from '../../auth/bans/flapping.js';
import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { Command } from '../../metadata/catalogue/commands.js';
import { keyText } from '../../metadata/catalogue/keys.js';
import type { ResourceRecord } from '../../metadata/catalogue/resources.js';
import type { Settings } from '../../settings/schema.js';
import type { Propose } from '../cluster/formation/ports.js';
import type { ThreadCatalogue } from '../core/threads/thread-catalogue.js';

/** `by` of these bans: they are deleted again when they are over. */
export const BY_FLAPPING = 'flapping';

const SWEEP_MS = 60_000;
/** Deleted at a time. */
const SWEPT_MAX = 100;
const BANS_MAX = 1_000_000;

export interface FlappingBansParts {
  /** Those in force. */
  readonly settings: () => Settings;
  readonly catalogue: ThreadCatalogue;
  readonly propose: Propose;
  readonly clock: Clock;
  readonly log: Logger;
  /** How often bans that are over are deleted, and how long after; for tests, which cannot wait as long. */
  readonly sweepMs?: number;
}

/** Bans clients that connect too often (`mqtt.flapping`), in the catalogue, so that it holds on all nodes. On the main thread. */
export class FlappingBans {
  readonly #parts: FlappingBansParts;
  readonly #counts: FlappingCounts;
  readonly #sweepMs: number;
  readonly #timer: NodeJS.Timeout;
  /** Bans by BY_FLAPPING, of all nodes: those that are over are looked for among them. */
  readonly #automatic = new Map<string, ResourceRecord<'ban'>>();
  #isSweeping = false;

  constructor(parts: FlappingBansParts) {
    const { settings, catalogue } = parts;
    this.#parts = parts;
    this.#sweepMs = parts.sweepMs ?? SWEEP_MS;
    this.#counts = new FlappingCounts({
      get connectsMax() {
        return settings().mqtt.flapping.connects_max;
      },
      get windowMs() {
        return settings().mqtt.flapping.window;
      },
    });
    catalogue.follow('ban', (change) => {
      if (change === 'reset') this.#countAutomatic();
      else if (change.record !== null) this.#noteBan(change.record);
      else this.#automatic.delete(keyText('ban', change.key));
    });
    this.#countAutomatic();
    this.#timer = setInterval(() => void this.#sweep(), this.#sweepMs).unref();
  }

  /** Clients that connected to a shard since the last time. */
  onConnects(connects: readonly ConnectNote[]): void {
    if (!this.#parts.settings().mqtt.flapping.enabled) return;
    const nowMs = this.#parts.clock.nowMs();
    for (const { tenant, clientId, count } of connects)
      if (this.#counts.note(tenant, clientId, count, nowMs)) void this.#ban(tenant, clientId, nowMs);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** A ban that an operator made stays what it is. */
  async #ban(tenant: string, clientId: string, nowMs: number): Promise<void> {
    const { settings, catalogue, log } = this.#parts;
    const { ban_time: banMs, connects_max: connects, window: windowMs } = settings().mqtt.flapping;
    const known = catalogue.reader.get('ban', { tenant, kind: 'client', value: clientId });
    if (known !== null && (known.untilMs === 0 || known.untilMs > nowMs)) return;
    const reason = `more than ${connects} connects in ${windowMs / 1000} s`;
    const value = { tenant, kind: 'client', value: clientId, untilMs: nowMs + banMs, reason, by: BY_FLAPPING } as const;
    log.info('client.flapping', 'banned a client for reconnecting too often', { tenant, client: clientId, untilMs: value.untilMs });
    await this.#propose([{ kind: 'put-ban', value, expected: known?.revision ?? 0 }]);
  }

  /** Deletes bans that are over, of those that were made here or on another node. Slowly: they are as good as none. */
  async #sweep(): Promise<void> {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    const nowMs = this.#parts.clock.nowMs();
    const over = [...this.#automatic.values()]
      .filter(({ untilMs }) => untilMs !== 0 && untilMs + this.#sweepMs < nowMs)
      .slice(0, SWEPT_MAX);
    const commands = over.map(
      ({ tenant, kind, value, revision }): Command => ({ kind: 'delete-ban', key: { tenant, kind, value }, expected: revision }),
    );
    if (commands.length > 0) await this.#propose(commands);
    this.#isSweeping = false;
  }

  #countAutomatic(): void {
    this.#automatic.clear();
    for (const ban of this.#parts.catalogue.reader.list('ban', { limit: BANS_MAX })) this.#noteBan(ban);
  }

  #noteBan(ban: ResourceRecord<'ban'>): void {
    const key = keyText('ban', ban);
    if (ban.by === BY_FLAPPING) this.#automatic.set(key, ban);
    else this.#automatic.delete(key);
  }

  /** A change that is refused was made by another node already. */
  async #propose(commands: readonly Command[]): Promise<void> {
    try {
      await this.#parts.propose(commands);
    } catch (error) {
      this.#parts.log.warn('ban.unwritten', 'bans of flapping clients could not be saved', { error: describeError(error) });
    }
  }
}
