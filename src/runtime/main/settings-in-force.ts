import type { AdminAccess } from '../../admin/ports.js';
import { type Logger, SILENT_LOGGER } from '../../base/logger.js';
import type { SettingsThread } from '../../settings/live-settings.js';
import type { Settings } from '../../settings/schema.js';
import type { SettingOrigins } from '../../settings/setting-rows.js';
import type { AuditTrail } from '../core/audit/audit-trail.js';
import { logRouting } from '../operations/operators/routing-warnings.js';
import type { StreamCatalogue } from '../operations/operators/stream-catalogue.js';
import type { NodeWatch } from '../operations/watch/node-watch.js';
import { withConnectionsThatFit } from '../serving/listeners/descriptor-share.js';
import { HttpPort } from '../serving/listeners/http-port.js';
import type { Listeners } from '../serving/listeners/listeners.js';
import { storageConfigOf } from '../serving/storage/config.js';
import type { StorageSupervisor } from '../serving/storage/storage-supervisor.js';
import type { AuthSupervisor } from './auth-supervisor.js';
import type { MetadataLink } from './metadata-link.js';
import type { Supervisor } from './supervisor.js';

/** The parts of main that take settings over. */
export interface SettingsTakers {
  readonly audit: AuditTrail;
  readonly auth: AuthSupervisor;
  readonly catalogue: StreamCatalogue;
  readonly listeners: Listeners;
  readonly metadata: MetadataLink;
  readonly storage: StorageSupervisor | null;
  readonly supervisor: Supervisor;
  readonly watch: NodeWatch;
  readonly log: Logger;
}

/** The settings that a node runs by, on the main thread, and how others take their place. */
export class SettingsInForce {
  /** Threads that are replaced start with them. */
  inForce: Settings;
  /** Where they are from. Null: nobody has said. */
  origins: () => SettingOrigins | null = () => null;

  /** Connections, as the settings say: there may be room for fewer. What was said of that is not said again. */
  #wanted: number;

  constructor(inForce: Settings, wanted: number) {
    this.inForce = inForce;
    this.#wanted = wanted;
  }

  /**
   * @param given differ from those in force in what a running node takes over alone.
   * @param access what the HTTP port has to say, if it is opened anew.
   * @throws BrokerError: then all is as it was.
   */
  async take(given: Settings, threads: ReadonlySet<SettingsThread>, takers: SettingsTakers, access: AdminAccess): Promise<void> {
    const { audit, auth, catalogue, listeners, metadata, storage, supervisor, watch, log } = takers;
    const settings = withConnectionsThatFit(given, this.#wanted === given.mqtt.connections_max ? SILENT_LOGGER : log);
    const before = this.inForce;
    const streamsBefore = catalogue.all;
    // What can fail comes first, and is taken back if something after it does.
    const storageConfig = storageConfigOf(settings);
    const ports = await listeners.prepare(settings);
    try {
      if (threads.has('authentication')) await auth.takeSettings(settings);
      try {
        await catalogue.takeSettings(settings.streams);
        audit.beforeSettings(settings);
        listeners.http = await HttpPort.replace(listeners.http, settings.http, { access, dataPath: settings.data_path, log });
      } catch (error) {
        if (threads.has('authentication')) await auth.takeSettings(before);
        await catalogue.takeSettings(before.streams, true);
        throw error;
      }
    } catch (error) {
      ports.undo();
      throw error;
    }
    if (catalogue.all !== streamsBefore) logRouting(log, streamsBefore, catalogue.all);
    this.inForce = settings;
    this.#wanted = given.mqtt.connections_max;
    ports.commit();
    metadata.takeEncryption(settings);
    const { listeners: handOvers, tls } = listeners.handOver();
    supervisor.postToAll({ kind: 'settings', settings, listeners: handOvers, tls });
    if (storageConfig !== null) storage?.takeConfig(storageConfig);
    watch.onSettings();
    await listeners.certificates.provideDevelopment(Date.now());
  }
}
