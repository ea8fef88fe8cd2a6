import type { Contact } from '../../../admin/restore-report.js';
import { serverOf } from '../../../base/connector-url.js';
import { RESTORE_PAUSE_KEY } from '../../../metadata/restore-pause.js';
import type { Settings } from '../../../settings/schema.js';
import { definitionOf } from '../../serving/connectors/plans.js';
import { isFromSettings } from '../../serving/connectors/settings-origin.js';
import type { RestoredCatalogue } from './restored-catalogue.js';

/** Pauses the connectors that run, and marks the catalogue so that the bridges and the connectors of the settings wait too. */
export function pauseContacts({ tables, head }: RestoredCatalogue): void {
  tables.put('setting', { ...RESTORE_PAUSE_KEY, value: 'true', revision: head.revision });
  for (const record of tables.capture('connector')) {
    if (!record.isEnabled || typeof definitionOf(record) === 'string') continue;
    // The stored text also has the marks of migrations, which a definition lacks.
    const settings = JSON.stringify({ ...JSON.parse(record.settings), isPausedByRestore: true });
    tables.put('connector', { ...record, isEnabled: false, settings });
  }
}

/** The connectors and bridges that `node resume` starts with these settings. */
export function contactsOf({ tables }: RestoredCatalogue, { connectors, mqtt }: Settings): Contact[] {
  const contacts = new Map<string, Contact>();
  const add = (kind: Contact['kind'], { tenant, name }: Pick<Contact, 'tenant' | 'name'>, url: string): void => {
    const key = JSON.stringify([kind, tenant, name]);
    contacts.set(key, { kind, tenant, name, target: url === '' ? (contacts.get(key)?.target ?? '(a secret)') : targetOf(url) });
  };
  for (const record of tables.capture('connector')) {
    const definition = definitionOf(record);
    if (typeof definition === 'string' || (record.type !== 'sink' && record.type !== 'source')) continue;
    if (record.isEnabled || definition.isPausedByRestore === true) add(record.type, record, definition.url);
  }
  for (const kind of ['sink', 'source'] as const)
    for (const connector of connectors[`${kind}s`]) {
      const stored = tables.get('connector', connector);
      if (stored === null || stored.isEnabled || !isFromSettings(stored)) add(kind, connector, connector.url);
    }
  for (const bridge of mqtt.bridges) add('bridge', bridge, bridge.url);
  return [...contacts.values()];
}

/** The user, path and query of a server's URL may be secret. */
function targetOf(url: string): string {
  return /^(file:|topic:|stream:|http:$)/.test(url) ? url : (serverOf(url) ?? '(an invalid URL)');
}
