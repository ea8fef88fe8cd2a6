import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { ConnectorValue, ResourceKind, RuleValue } from '../../../metadata/catalogue/resources.js';
import type { SecretValue } from '../../../metadata/catalogue/secret-resource.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/* Tells the connectors, rules and secrets that the settings file defines from those of commands. */

export const CONNECTOR_KINDS = ['secret', 'rule', 'connector'] as const;

/** A rule has no actions, because sinks name their rule. That field holds its origin, as JSON. */
export function ruleValue({ tenant, name, sql }: Pick<RuleValue, 'tenant' | 'name' | 'sql'>, origin: 'command' | 'settings'): RuleValue {
  return { tenant, name, sql, actions: JSON.stringify({ origin }), isEnabled: true };
}

export function isFromSettings(record: ConnectorValue | RuleValue | SecretValue): boolean {
  if ('isFromSettings' in record) return record.isFromSettings;
  const fields: unknown = JSON.parse('actions' in record ? record.actions : record.settings);
  return typeof fields === 'object' && fields !== null && 'origin' in fields && fields.origin === 'settings';
}

export function countFromSettings(reader: CatalogueReader, kind: ResourceKind): number {
  const own = CONNECTOR_KINDS.find((one) => one === kind);
  return own === undefined ? 0 : reader.list(own, { limit: RECORDS_MAX[own] }).filter(isFromSettings).length;
}
