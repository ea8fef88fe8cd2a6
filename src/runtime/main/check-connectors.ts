import { SystemClock } from '../../base/clock.js';
import { BrokerError } from '../../base/errors.js';
import { SILENT_LOGGER } from '../../base/logger.js';
import type { ConnectorCalls } from '../../connectors/control/ports.js';
import { ResourceTables } from '../../metadata/catalogue/resource-tables.js';
import type { ConnectorDefinitions } from '../../settings/connectors-schema.js';
import type { Settings } from '../../settings/schema.js';
import { ThreadCells } from '../core/threads/thread-cells.js';
import { Draft } from '../operations/operators/connectors/draft.js';
import { prepareTenant } from '../operations/operators/connectors/from-settings.js';
import type { ConnectorGround } from '../operations/operators/connectors/ground.js';
import { ThreadLink } from '../serving/connectors/thread-link.js';

/*
  Checks the rules, sinks and sources of the settings with the code that a start uses, against an empty catalogue. Only the bundle of the
  connector thread has the SQL compiler and the types of connectors, so one such thread runs meanwhile. It connects to nothing.
*/

const TICK_MS = 100;
const NOTHING: ConnectorDefinitions = { sinks: [], sources: [], rules: [], secrets: [] };

type Refusal = readonly [path: string, error: BrokerError];

export async function refusedConnectors({ connectors }: Settings): Promise<Refusal[]> {
  const thread = new ThreadLink({
    handOver: { cells: ThreadCells.create(1).memory, thread: 0, threads: 1 },
    wantFull: () => {},
    isShardServing: () => false,
    connectShard: () => {},
    clock: new SystemClock(),
    log: SILENT_LOGGER,
  });
  const timer = setInterval(() => thread.tick(), TICK_MS);
  thread.introduce([{ kind: 'settings', allowed: connectors.allow, holdBytesMax: connectors.hold_bytes_max }]);
  try {
    return await checkEach(groundOf(thread), connectors);
  } finally {
    clearInterval(timer);
    await thread.stop();
  }
}

/** Checks each entry with only what it refers to, so that one mistake does not hide the next. */
async function checkEach(ground: ConnectorGround, all: ConnectorDefinitions): Promise<Refusal[]> {
  const refusals: Refusal[] = [];
  const check = async (path: string, tenant: string, part: Partial<ConnectorDefinitions>): Promise<void> => {
    try {
      await prepareTenant(ground, new Draft(ground, tenant), { ...NOTHING, ...part });
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      if (!refusals.some(([, known]) => known.message === error.message)) refusals.push([`connectors.${path}`, error]);
    }
  };
  for (const [index, secret] of all.secrets.entries()) await check(`secrets.${index}`, secret.tenant, { secrets: [secret] });
  for (const [index, rule] of all.rules.entries()) await check(`rules.${index}.sql`, rule.tenant, { rules: [rule] });
  for (const list of ['sinks', 'sources'] as const)
    for (const [index, connector] of all[list].entries()) {
      const { tenant } = connector;
      const secretNames = new Set(Object.values(connector.secrets));
      const ruleName = 'rule' in connector ? connector.rule : '';
      const secrets = all.secrets.filter((secret) => secret.tenant === tenant && secretNames.has(secret.name));
      const rules = all.rules.filter((rule) => rule.tenant === tenant && rule.name === ruleName);
      // A secret or rule that the settings lack may be in the catalogue, which only the running server can look into.
      const isComplete = secrets.length === secretNames.size && (ruleName === '' || rules.length > 0);
      if (isComplete) await check(`${list}.${index}`, tenant, { [list]: [connector], secrets, rules });
    }
  return refusals;
}

function groundOf(thread: ThreadLink): ConnectorGround {
  // Both threads run the same build, so each response has the type of its call.
  const callOf = <K extends keyof ConnectorCalls>(name: K): ConnectorCalls[K] =>
    ((...args: readonly unknown[]) => thread.call(name, args)) as ConnectorCalls[K];
  const unused = (): Promise<never> => Promise.reject(new Error('a check of the settings reads and stores no data'));
  return {
    catalogue: new ResourceTables(),
    clock: new SystemClock(),
    changeCatalogue: unused,
    streams: { create: unused },
    connectors: {
      reports: [],
      types: callOf('types'),
      inspect: callOf('inspect'),
      dryRun: callOf('dryRun'),
      proposeTable: unused,
      deadLetters: unused,
      push: unused,
    },
  };
}
