import { DEFAULT_TENANT } from '../../../../base/tenant-names.js';
import { isLoopback } from '../../../../settings/contradictions.js';
import { inputError } from '../input-files.js';
import { ImportPlan, type Table } from '../plan.js';
import { planAcl } from './acl-file.js';
import { planBridges } from './bridges.js';
import { readConfig, type Section } from './config.js';
import { ConfigFiles } from './config-files.js';
import { planLimits } from './limits.js';
import { type ListenerParts, obstacleOf, type PlannedListener, planListener, securityOf } from './listeners.js';
import { PasswordFiles } from './password-files.js';

/** Translates mosquitto.conf and the files that it names. @param path the file or its directory. @throws BrokerError RMQ-1036. */
export function planMosquitto(path: string, tenant: string): ImportPlan {
  const plan = new ImportPlan('Mosquitto', tenant);
  const files = new ConfigFiles(path, plan);
  const config = readConfig(files, plan);
  const { global } = config;
  const passwords = new PasswordFiles(plan, files);
  const parts = { plan, files, config, passwords };
  const { sections, aclPath } = chooseListeners(parts);
  const listeners = sections.map((section) => planListener(parts, section));
  if (aclPath === undefined) plan.note('maps', global.where, 'there is no acl_file, so clients may use all topics');
  else {
    const renaming = sections.filter((section) => section.flag('use_username_as_clientid') === true).length;
    planAcl(plan, files, aclPath, passwords.userNames, renaming === 0 ? 'none' : renaming === sections.length ? 'all' : 'some');
  }
  const { tables, logins } = listenerTables(plan, listeners);
  const isOpen = listeners.some(({ login, address }) => login.anonymous && 'host' in address && !isLoopback(address.host));
  if (isOpen)
    plan.note('differs', global.where, 'anonymous clients can connect from other machines, which needs security.profile = "open"');
  plan.settings = {
    security: isOpen ? { profile: 'open' } : undefined,
    auth: { anonymous: false, sources: unlessEmpty(passwords.sources), listeners: logins },
    mqtt: { ...planLimits(plan, global, sections), ...tables, bridges: unlessEmpty(planBridges(plan, files, config.bridges)) },
  };
  for (const section of [global, ...sections]) section.reportUnread(plan);
  plan.note('differs', global.where, 'a client that may read a topic can also replay its stored messages, unless mqtt.replays_max = 0');
  if (plan.users.size > 0) plan.note('differs', global.where, 'the passwords are also valid on the Kafka and AMQP listeners');
  plan.note('lost', global.where, 'sessions and retained messages are not read; a bridge can copy the retained messages');
  return plan;
}

/** Access rules apply to all listeners, so the first ACL file counts and a listener with different rules stays closed. */
function chooseListeners({ plan, files, config }: ListenerParts): { sections: Section[]; aclPath: string | undefined } {
  const aclOf = (section: Section): string | undefined => {
    const line = securityOf(config, section).line('acl_file');
    return line === undefined ? undefined : files.locate(line);
  };
  const contentOf = (path: string): string => JSON.stringify(files.linesOf(path).map(({ key, value }) => [key, value]));
  const aclPath = config.listeners
    .filter((section) => obstacleOf(section) === null)
    .map(aclOf)
    .find((path) => path !== undefined);
  const sections = config.listeners.filter((section) => {
    const own = aclOf(section);
    const hasOtherRules = own !== undefined && aclPath !== undefined && own !== aclPath && contentOf(own) !== contentOf(aclPath);
    const obstacle = obstacleOf(section) ?? (hasOtherRules ? 'it has its own acl_file, but access rules apply to all listeners' : null);
    if (obstacle !== null) plan.note('lost', section.where, `the listener is left out: ${obstacle}`);
    else if (own === undefined && aclPath !== undefined)
      plan.note('differs', section.where, `the listener had no acl_file, and now has the rules of ${files.shown(aclPath)}`);
    return obstacle === null;
  });
  if (sections.length === 0) throw inputError(config.listeners[0].where, `no listener can be imported: ${obstacleOf(config.listeners[0])}`);
  return { sections, aclPath };
}

/** The first listener of each kind becomes the broker's default listener of that kind. Unused default listeners are turned off. */
function listenerTables(plan: ImportPlan, listeners: readonly PlannedListener[]): { tables: Table; logins: Table[] } {
  const off = { enabled: false };
  const tables: Table = { tcp: off, tls: off, ws: off, wss: off };
  const further: Table[] = [];
  const logins = listeners.map(({ where, kind, address, settings, login }, index) => {
    const table = { ...address, tenant: plan.tenant === DEFAULT_TENANT ? undefined : plan.tenant, ...settings };
    const isDefault = tables[kind] === off;
    const name = isDefault ? `mqtt.${kind}` : `listener-${index + 1}`;
    if (isDefault) tables[kind] = table;
    else further.push({ name, kind, ...table });
    const place = 'socket' in address ? address.socket : `${address.host} port ${address.port}`;
    plan.note('maps', where, `${kind} listener "${name}" on ${place} ${login.anonymous ? 'allows' : 'refuses'} anonymous clients`);
    return { name, ...login };
  });
  return { tables: { ...tables, listeners: unlessEmpty(further) }, logins };
}

/** An empty list is left out of the file, because TOML does not allow adding tables to `key = []`. */
function unlessEmpty(tables: Table[]): Table[] | undefined {
  return tables.length === 0 ? undefined : tables;
}
