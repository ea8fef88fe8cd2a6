import * as z from 'zod';
import { serverOf } from '../../../base/connector-url.js';
import { faultOfDecryption } from '../../../base/encrypted-text.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { ConnectorDefinition, ConnectorKind, ConnectorPlan } from '../../../connectors/control/ports.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { ConnectorValue } from '../../../metadata/catalogue/resources.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { CONNECTOR_NAME } from '../../../settings/connector-names.js';
import { endpointOf } from './endpoint.js';

/* Turns the catalogue's records into plans. A record may hold any JSON, because gRPC stores it unchecked. */

export const EMPTY_DEFINITION: ConnectorDefinition = {
  ...{ id: '', url: '', options: {}, secrets: {}, isRestricted: true, origin: 'command' },
  ...{ filters: [], streams: [], sql: '', rule: '', fromMs: 0, untilMs: null, resets: 0, retryBelow: 0, discardBelow: 0 },
};

const WHOLE = z.int().min(0);
const TEXTS = z.record(z.string(), z.string());
const DEFINITION: z.ZodType<ConnectorDefinition> = z.object({
  id: z.guid(),
  url: z.string().min(1),
  options: TEXTS,
  secrets: TEXTS,
  isRestricted: z.boolean(),
  origin: z.enum(['command', 'settings']),
  filters: z.array(z.string()),
  streams: z.array(z.string()),
  sql: z.string(),
  rule: z.string(),
  fromMs: WHOLE,
  untilMs: WHOLE.nullable(),
  resets: WHOLE,
  retryBelow: WHOLE,
  discardBelow: WHOLE,
  forceBelow: WHOLE.optional(),
  skips: WHOLE.optional(),
  isPausedByRestore: z.boolean().optional(),
  pausedByUpgrade: z.string().optional(),
});

/** The sinks and sources of all tenants, or of one. The plan of an unreadable record has a fault and an empty `definition.id`. */
export function plansOf(reader: CatalogueReader, tenant?: string): ConnectorPlan[] {
  return reader
    .list('connector', { limit: RECORDS_MAX.connector, ...(tenant === undefined ? {} : { tenant }) })
    .flatMap((record) => (record.type === 'sink' || record.type === 'source' ? [planOf(reader, record.type, record)] : []));
}

/** @returns the definition as it is stored, or why it cannot be read. */
export function definitionOf({ name, settings }: ConnectorValue): ConnectorDefinition | string {
  if (!CONNECTOR_NAME.safeParse(name).success) return 'its name is not valid for a connector; delete it and create it again';
  const { data, error } = DEFINITION.safeParse(JSON.parse(settings)); // The catalogue has checked that it is JSON.
  return data ?? `its definition has no valid "${String(error?.issues[0].path[0] ?? 'id')}"; delete it and create it again`;
}

export function planOf(reader: CatalogueReader, kind: ConnectorKind, record: ConnectorValue): ConnectorPlan {
  const { tenant, name, isEnabled } = record;
  const stored = definitionOf(record);
  if (typeof stored === 'string') return { tenant, name, kind, isEnabled, definition: EMPTY_DEFINITION, secretValues: {}, fault: stored };
  const rule = stored.rule === '' ? null : reader.get('rule', { tenant, name: stored.rule });
  const definition = {
    ...stored,
    sql: rule?.sql ?? stored.sql,
    isRestricted: stored.isRestricted || tenant !== DEFAULT_TENANT,
  };
  const broken = (fault: string): ConnectorPlan => ({ tenant, name, kind, isEnabled, definition, secretValues: {}, fault });
  if (stored.rule !== '' && rule === null) return broken(`the rule "${stored.rule}" does not exist`);
  if (rule?.isEnabled === false) return broken(`the rule "${stored.rule}" is disabled`);

  const endpoint = endpointOf(stored.url, stored.options);
  const values: [string, string][] = [];
  for (const [key, secretName] of Object.entries(stored.secrets)) {
    const secret = reader.get('secret', { tenant, name: secretName });
    if (secret === null) return broken(`the secret "${secretName}" does not exist`);
    const unreadable = faultOfDecryption(secret.value);
    if (unreadable !== null) return broken(`the secret "${secretName}" ${unreadable}`);
    if (secret.endpoint !== endpoint) return broken(`the secret "${secretName}" was not given for ${endpoint}; give it again`);
    if (key === 'url' && (serverOf(secret.value) === null || endpointOf(secret.value, stored.options) !== endpoint))
      return broken(`the secret "${secretName}" is not a URL of ${endpoint}`);
    values.push([key, secret.value]);
  }
  return { tenant, name, kind, isEnabled, definition, secretValues: Object.fromEntries(values), fault: null };
}
