import { join } from 'node:path';
import { decodeText, inputError, namesIn, readText } from '../input-files.js';
import { ImportPlan } from '../plan.js';
import { planAuthorization } from './authorization.js';
import { planBans } from './bans.js';
import { readExport } from './export-files.js';
import { type Hocon, type HoconObject, mergeInto, parseHocon, textAt } from './hocon.js';
import { type Row, readTable } from './mnesia-backup.js';
import { planUsers } from './users.js';

/** Settings that confine clients or bind their names to a credential, unless they have one of the values below. */
const CONFINING =
  /\.(?:\w*mountpoint|authentication|use_username_as_clientid|peer_cert_as_\w+|clientid_override|fail_if_no_peer_cert|access_rules)$/;
const NOT_CONFINING = ['', 'false', 'disabled', 'allow all'];

/** Translates an archive of `emqx ctl data export`. @throws BrokerError RMQ-1036. */
export async function planEmqx(path: string, etcPath: string | null, tenant: string, nowMs: number): Promise<ImportPlan> {
  const plan = new ImportPlan('EMQX', tenant);
  const files = await readExport(path);
  const exported = (name: string): HoconObject => parseHocon(decodeText(files.get(name) ?? Buffer.alloc(0), name), name);
  const majorVersion = Number.parseInt(textAt(exported('META.hocon'), 'version') ?? '', 10);
  if (majorVersion !== 5 && majorVersion !== 6) throw inputError('META.hocon', 'only exports of EMQX 5 and 6 are supported');
  const config = etcPath === null ? exported('cluster.hocon') : withEtcFiles(exported('cluster.hocon'), etcPath);
  const unread = new Set([...files.keys()].flatMap((name) => /^mnesia\/(\w+)$/.exec(name)?.[1] ?? []));
  const rowsOf = (table: string): Row[] | null => {
    const bytes = files.get(`mnesia/${table}`);
    unread.delete(table);
    return bytes === undefined ? null : readTable(bytes, `mnesia/${table}`);
  };
  planUsers(plan, config, (table) => rowsOf(table) ?? []);
  planAuthorization(plan, { config, etcPath, majorVersion, rows: rowsOf('emqx_acl') });
  if (!files.has('mnesia/emqx_banned')) plan.note('wider', 'emqx_banned', 'the export lacks this table, so banned clients can connect');
  for (const table of ['emqx_banned', 'emqx_banned_rules']) planBans(plan, table, rowsOf(table) ?? [], nowMs);
  if (rowsOf('emqx_acl_ns')?.length) plan.note('wider', 'emqx_acl_ns', 'the rules of namespaces are not imported; the global rules apply');
  for (const root of ['listeners', 'mqtt', 'zones']) reportConfinement(plan, root, config.get(root) ?? '');
  const unseen = etcPath === null ? 'environment variables and emqx.conf (see --etc)' : 'environment variables';
  plan.note('differs', 'settings', `${unseen} override the export, and were not read`);
  plan.note('differs', 'settings', 'users can also log in by Kafka and AMQP, and replay the stored messages of topics that they may read');
  const sections = [...config.keys()].filter((key) => key !== 'authentication' && key !== 'authorization');
  if (sections.length > 0) plan.note('lost', 'settings', `these sections are not imported: ${sections.sort().join(', ')}`);
  reportSqlRules(plan, config.get('rule_engine'));
  if (unread.size > 0) plan.note('lost', 'tables', `these tables are not imported: ${[...unread].sort().join(', ')}`);
  return plan;
}

/** EMQX's precedence is base.hocon, then cluster.hocon, then emqx.conf. */
function withEtcFiles(cluster: HoconObject, etcPath: string): HoconObject {
  const read = (name: string): HoconObject => parseHocon(readText(join(etcPath, name)), name);
  const base: HoconObject = namesIn(etcPath).includes('base.hocon') ? read('base.hocon') : new Map();
  return mergeInto(mergeInto(base, cluster), read('emqx.conf'));
}

function reportSqlRules(plan: ImportPlan, engine: Hocon | undefined): void {
  const rules = engine instanceof Map ? engine.get('rules') : undefined;
  if (!(rules instanceof Map) || rules.size === 0) return;
  const advice = 'check their SQL with "robust-ctl rule test", and create a sink for each action (docs/rules.md)';
  plan.note('lost', 'rule_engine', `these rules are not imported: ${[...rules.keys()].sort().join(', ')}; ${advice}`);
}

function reportConfinement(plan: ImportPlan, path: string, value: Hocon): void {
  if (value instanceof Map) {
    if (textAt(value, 'enable') !== 'false') for (const [key, inner] of value) reportConfinement(plan, `${path}.${key}`, inner);
  } else if (CONFINING.test(path) && !NOT_CONFINING.includes(String(value)))
    plan.note('wider', path, 'this setting restricted clients, and is not imported');
}
