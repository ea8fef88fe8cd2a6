import assert from 'node:assert/strict';
import { SeededRandom } from '../../src/base/random.js';
import { type PostgresqlRig, startPostgresql } from '../connectors/suite/rigs/postgresql.js';
import { countOf } from '../durability/run-options.js';
import { makeHosts } from '../harness/hosts.js';
import { TEST_SEED } from '../seed.js';
import { Fleet } from './fleet.js';
import { Site } from './site.js';
import { STEPS } from './steps.js';
import { Traffic } from './traffic.js';
import { report } from './waiting.js';

/* usage: run.js RELEASED_TARBALL CURRENT_TARBALL. README.md in this folder describes the rehearsal. */

const [RELEASED_TARBALL, CURRENT_TARBALL] = process.argv.slice(2);
const DEVICES = countOf('REHEARSAL_DEVICES', 20_000);
/** The others come right after the upgrade. The release takes several times as long to create a session. */
const DEVICES_ON_RELEASE = 1000;
const KEEPS_FILES = process.env.CLUSTER_KEEP !== undefined;

/** Every step must test this checkout, so the upgrade comes before them. The release may get a kill or new certificates as well. */
function shuffledSteps(random: SeededRandom): string[] {
  const onRelease = [[], ['kill'], ['certificates']][random.below(3)];
  const left = Object.keys(STEPS).filter((step) => step !== 'upgrade');
  return [...onRelease, 'upgrade', ...left.slice().map(() => left.splice(random.below(left.length), 1)[0])];
}

async function play(site: Site, database: PostgresqlRig): Promise<void> {
  const random = new SeededRandom(TEST_SEED);
  const steps = process.env.REHEARSAL_STEPS?.split(',') ?? shuffledSteps(random);
  for (const step of steps) assert.ok(Object.hasOwn(STEPS, step), `REHEARSAL_STEPS takes ${Object.keys(STEPS).join(', ')}`);
  report(`TEST_SEED=${TEST_SEED}: ${steps.join(', ')}`);
  await site.startCluster(steps.includes('upgrade') ? RELEASED_TARBALL : CURRENT_TARBALL);
  report('three nodes have formed a cluster');
  // The fleet draws numbers at times that vary, so it must not share them with the steps.
  const traffic = new Traffic(site, new Fleet(site, DEVICES, new SeededRandom(TEST_SEED + 1)), database);
  await traffic.start(steps.includes('upgrade') ? Math.min(DEVICES, DEVICES_ON_RELEASE) : DEVICES);
  await traffic.expectService();
  for (const step of steps) {
    report(`step: ${step}`);
    await STEPS[step]({ site, traffic, random, currentTarball: CURRENT_TARBALL });
    await site.healthy();
    await traffic.expectService();
  }
  await traffic.balance();
}

assert.ok(DEVICES >= 500, 'REHEARSAL_DEVICES must be at least 500, so that most devices sleep.');
const hosts = await makeHosts(5);
// The network goes last, when no client is left. Without its routes, their packets would leave the machine.
process.once('exit', () => hosts.close());
assert.ok(hosts.hasNetwork, 'The rehearsal needs root and iproute2, because each node has a network namespace.');
const site = new Site(hosts);
let database: PostgresqlRig | undefined;
const interrupted = new Promise<never>((_, reject) => {
  for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'uncaughtException', 'unhandledRejection']) process.on(event, reject);
});
try {
  database = await startPostgresql([`listen_addresses=127.0.0.1,${site.ownAddress}`]);
  await Promise.race([play(site, database), interrupted]);
} catch (error) {
  for (const { name, warnings } of site.machines) console.error([`-- ${name}`, ...warnings.slice(-15)].join('\n'));
  console.error(error, KEEPS_FILES ? `\nThe logs and disks are in ${site.folder}.` : '');
  process.exitCode = 1;
} finally {
  await Promise.all([site.close(KEEPS_FILES && process.exitCode === 1), database?.close()]);
  process.exit(); // The browsers, and after a failure the devices, would go on reconnecting.
}
