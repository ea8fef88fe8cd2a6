import { faultOfDecryption } from '../../../../base/encrypted-text.js';
import { BrokerError, ERROR_TABLE } from '../../../../base/errors.js';
import type { Logger } from '../../../../base/logger.js';
import type { ConnectorName, ConnectorPlan, InputFindings } from '../../../../connectors/control/ports.js';
import { isPausedByRestore } from '../../../../metadata/restore-pause.js';
import type { ConnectorDefinitions, SinkSettings, SourceSettings } from '../../../../settings/connectors-schema.js';
import { endpointOf } from '../../../serving/connectors/endpoint.js';
import { definitionOf } from '../../../serving/connectors/plans.js';
import { CONNECTOR_KINDS, isFromSettings, ruleValue } from '../../../serving/connectors/settings-origin.js';
import { adviceFor, withEventsStream } from './advice.js';
import { type ConnectorWish, defineConnector } from './define-connector.js';
import { Draft } from './draft.js';
import { readUrl } from './given-url.js';
import { type ConnectorGround, checkTenant, connectorsOf, invalid, recordsOf, refused, withDefinition } from './ground.js';
import { checkRule } from './rule-answers.js';

/* Brings the catalogue in line with the sinks, sources, rules and secrets of the settings. Only what differs is inspected and written. */

interface Prepared {
  readonly draft: Draft;
  /** Of the changed connectors, and of the changed rules that are in use. */
  readonly findings: readonly (readonly [name: string, findings: InputFindings])[];
}

/** Changes nothing. @throws BrokerError RMQ-1002 if a definition is invalid. Other codes mean that it cannot be checked now. */
export async function prepareSettings(ground: ConnectorGround, all: ConnectorDefinitions): Promise<Prepared[]> {
  const stored = CONNECTOR_KINDS.flatMap((kind) => recordsOf(ground.catalogue, kind, '').filter(isFromSettings));
  const prepared: Prepared[] = [];
  for (const tenant of new Set([...entriesOf(all), ...stored].map((entry) => entry.tenant))) {
    if (ground.catalogue.get('tenant', { name: tenant }) === null) continue;
    const own = <T extends ConnectorName>(list: readonly T[]): T[] => list.filter((entry) => entry.tenant === tenant);
    const wanted = { sinks: own(all.sinks), sources: own(all.sources), rules: own(all.rules), secrets: own(all.secrets) };
    prepared.push(await prepareTenant(ground, new Draft(ground, tenant), wanted));
  }
  return prepared;
}

/** @throws BrokerError as `prepareSettings`, and RMQ-1023 if a tenant does not exist yet. The other tenants are done then. */
export async function applySettings(ground: ConnectorGround, all: ConnectorDefinitions, log: Logger): Promise<void> {
  for (const { draft, findings } of await prepareSettings(ground, all)) {
    const { tenant } = draft;
    await draft.commit();
    for (const { type, name } of draft.changed('connector').filter((record) => !isFromSettings(record)))
      log.warn('connectors.left-settings', `${type} "${name}" is no longer in the settings, and is paused; delete or resume it`, {
        tenant,
      });
    for (const [name, found] of findings)
      for (const { text, command } of adviceFor(ground.catalogue, { tenant, name }, await withEventsStream(ground, tenant, found)))
        log.info('connectors.advice', `"${name}": ${text}`, { tenant, command });
  }
  for (const { tenant } of entriesOf(all)) checkTenant(ground.catalogue, tenant);
}

function entriesOf({ sinks, sources, rules, secrets }: ConnectorDefinitions): ConnectorName[] {
  return [...sinks, ...sources, ...rules, ...secrets];
}

export async function prepareTenant(ground: ConnectorGround, draft: Draft, wanted: ConnectorDefinitions): Promise<Prepared> {
  const connectors = [...wanted.sinks, ...wanted.sources];
  release(draft, new Set(connectors.map(({ name }) => name)));
  // The file gives these secrets again each time, so they follow its connectors to another server.
  const givenAgain = new Set(connectors.flatMap(({ secrets }) => Object.values(secrets)));
  for (const { tenant, name, value, server } of wanted.secrets)
    await about(`secret "${name}"`, () => {
      const kept = givenAgain.has(name) ? '' : (draft.reader.get('secret', { tenant, name })?.endpoint ?? '');
      const endpoint = server === '' ? kept : endpointOf(readUrl(server, false).shown, {});
      draft.put('secret', { tenant, name, value, endpoint, owner: '', isFromSettings: true });
    });
  // A missing key is no mistake in the definitions. It must prevent neither the start nor the reload that brings the key.
  for (const name of givenAgain) {
    const fault = faultOfDecryption(draft.reader.get('secret', { tenant: draft.tenant, name })?.value ?? '');
    if (fault !== null) throw refused(`the secret "${name}" ${fault}`, 'Add the key, and run `robust-server reload`');
  }
  for (const rule of wanted.rules) draft.put('rule', ruleValue(rule, 'settings'));
  const plans: ConnectorPlan[] = [];
  for (const wish of connectors.map((connector) => wishOf(draft, connector))) {
    const stored = draft.reader.get('connector', wish);
    plans.push(await about(`${wish.kind} "${wish.name}"`, () => defineConnector(ground, draft, wish)));
    if (isPausedByRestore(ground.catalogue) && (stored === null || !isFromSettings(stored))) pauseForRestore(draft, wish);
  }
  await about(`tenant "${draft.tenant}"`, () => draft.checkLimits());

  const findings: [string, InputFindings][] = [];
  for (const rule of draft.changed('rule').filter(isFromSettings)) {
    const found = await about(`rule "${rule.name}"`, () => checkRule(ground, draft, rule));
    if (found.isUsed && rule.revision > 0) findings.push([rule.name, found]);
  }
  const changed = new Set(draft.changed('connector').map(({ name }) => name));
  for (const plan of plans.filter(({ name }) => changed.has(name)))
    await about(`${plan.kind} "${plan.name}"`, async () => {
      const inspection = await connectorsOf(ground).inspect(plan, false);
      if (inspection.mistake !== null) throw invalid(inspection.mistake.message);
      findings.push([plan.name, inspection]);
    });
  return { draft, findings };
}

/**
 * What the settings no longer define stays, and commands may change it. A connector is paused, so a start with the wrong file loses no
 * position. Rules and secrets that the settings still define are put again afterwards.
 */
function release(draft: Draft, connectorNames: ReadonlySet<string>): void {
  const { reader } = draft;
  for (const secret of recordsOf(reader, 'secret', '')) draft.put('secret', { ...secret, isFromSettings: false });
  for (const rule of recordsOf(reader, 'rule', '').filter(isFromSettings)) draft.put('rule', ruleValue(rule, 'command'));
  for (const record of recordsOf(reader, 'connector', '').filter(isFromSettings))
    if (!connectorNames.has(record.name) && typeof definitionOf(record) !== 'string')
      draft.put('connector', { ...withDefinition(record, { origin: 'command', isPausedByRestore: undefined }), isEnabled: false });
}

/** The restore could pause only the connectors of its backup. Those that the settings add must wait too. */
function pauseForRestore(draft: Draft, name: ConnectorName): void {
  const record = draft.reader.get('connector', name);
  if (record !== null) draft.put('connector', { ...withDefinition(record, { isPausedByRestore: true }), isEnabled: false });
}

function wishOf(draft: Draft, settings: SinkSettings | SourceSettings): ConnectorWish {
  const { tenant, name, url, password, secrets } = settings;
  const stored = draft.reader.get('connector', settings);
  const texts = Object.entries(settings.options).map(([key, value]) => [key, String(value)] as const);
  const options = { ...Object.fromEntries(texts), ...(password === '' ? {} : { password }) };
  // An operator's pause lasts, but a connector that returns to the file runs again.
  const isPaused = stored !== null && isFromSettings(stored) && !stored.isEnabled;
  const wish = { tenant, name, url, options, secrets, isPaused, isConfined: false, origin: 'settings' } as const;
  if (!('filters' in settings)) return { ...wish, kind: 'source' };
  const { filters, streams, sql, rule, from, until } = settings;
  return { ...wish, kind: 'sink', filters, streams, sql, rule, until, from: stored === null ? from : undefined };
}

/** Reports the refusal of a definition as a fault of the settings. */
async function about<T>(what: string, step: () => T | Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    if (!(error instanceof BrokerError) || (error.code !== 'RMQ-1047' && error.code !== 'RMQ-1031')) throw error;
    const why = error.message.slice(`${error.code} ${ERROR_TABLE[error.code].title} (`.length, -1);
    throw new BrokerError('RMQ-1002', `(connectors: ${what}: ${why})`, { cure: error.cure });
  }
}
