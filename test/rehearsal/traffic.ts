import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import type { PostgresqlRig } from '../connectors/suite/rigs/postgresql.js';
import { type Application, startAmqpWorker, startKafkaConsumer, startRocketMqConsumer } from './applications.js';
import { Browser } from './browser.js';
import { type Fleet, READINGS_FILTER } from './fleet.js';
import { Account, differencesOf } from './ledger.js';
import { PASSWORD, type Site } from './site.js';
import { report, until } from './waiting.js';

/** So many new messages of each kind must get through to show that the cluster serves. They cover all partitions. */
const PROOF_READINGS = 200;
const PROOF_COMMANDS = 30;

/** The fleet and everything that reads its messages. */
export class Traffic {
  readonly fleet: Fleet;
  readonly #site: Site;
  readonly #database: PostgresqlRig;
  #browsers: Browser[] = [];
  /** The Kafka consumer is the first. */
  #applications: Application[] = [];

  constructor(site: Site, fleet: Fleet, database: PostgresqlRig) {
    this.fleet = fleet;
    this.#site = site;
    this.#database = database;
  }

  async start(devices: number): Promise<void> {
    const site = this.#site;
    await this.#addUsers();
    await site.members[1].ctl('stream', 'create', 'readings', '--partitions', '6', '--filters', READINGS_FILTER, '--retention-time', '1d');
    await this.#addSink();
    await this.fleet.enrol(devices);
    const kafka = startKafkaConsumer('the Kafka consumer', 'analytics', site.members, site);
    this.#applications = [kafka, startAmqpWorker(site), await startRocketMqConsumer(site)];
    this.#browsers = [
      new Browser(site, 0, 'persistent', 'fast'),
      new Browser(site, 1, 'clean', 'fast'),
      new Browser(site, 2, 'persistent', 'slow'),
      new Browser(site, 0, 'clean', 'slow'),
    ];
    await Promise.all(this.#browsers.map((browser) => browser.subscribe()));
    await this.#until('the applications are ready', () => this.#applications.flatMap((one) => (one.isReady ? [] : [one.account.name])));
    this.fleet.start();
  }

  /** Waits until new messages are acknowledged, and every reader but the slow browsers has all that it is owed. */
  async expectService(): Promise<void> {
    const { readings, commands } = this.fleet;
    const goals = [readings.acknowledged.length + PROOF_READINGS, commands.acknowledged.length + PROOF_COMMANDS];
    await this.#until('new messages are acknowledged', () =>
      [readings, commands].flatMap(({ acknowledged }, at) =>
        acknowledged.length < goals[at] ? [`${acknowledged.length} of ${goals[at]} are acknowledged`] : [],
      ),
    );
    const owed = [...readings.acknowledged];
    const browsers = this.#browsers.filter(({ isSlow }) => !isSlow);
    await this.#until('the readers have the readings', async () => [
      ...[...this.#lastingAccounts(browsers), await this.#rows()].flatMap((account) => readings.faultsOf(account, owed)),
      ...browsers.flatMap(({ account }) =>
        readings.acknowledged.slice(owed.length).some((id) => account.countOf(id) > 0) ? [] : [`${account.name} gets no new readings`],
      ),
    ]);
  }

  /** Ends the traffic. Every reader must then have every acknowledged message, and the table exactly the records of the log. */
  async balance(): Promise<void> {
    const { readings, commands, obeyed } = this.fleet;
    for (const browser of this.#browsers) browser.isSlow = false;
    await this.expectService();
    await this.fleet.stop();
    await this.fleet.collectAll();
    const accounts = this.#lastingAccounts(this.#browsers);
    await this.#until('the ledger balances', async () => [
      ...accounts.flatMap((account) => readings.faultsOf(account)),
      ...differencesOf(await this.#rows(), this.#applications[0].records),
      ...commands.faultsOf(obeyed),
    ]);
    for (const account of [...accounts, await this.#rows(), obeyed]) report(`${account.name}: none missing, ${account.repeats} repeated`);
    const counts = [readings, commands].map(({ acknowledged, sentCount }) => `${acknowledged.length} of ${sentCount}`);
    report(`the ledger balances: ${counts[0]} readings and ${counts[1]} commands were acknowledged`);
  }

  /** The accounts that must have every reading. */
  #lastingAccounts(browsers: readonly Browser[]): Account[] {
    return [...this.#applications, ...browsers.filter(({ isPersistent }) => isPersistent)].map(({ account }) => account);
  }

  async #rows(): Promise<Account> {
    const account = new Account('the PostgreSQL table');
    for (const { id } of await this.#database.sql('SELECT id FROM readings')) account.receive(String(id));
    return account;
  }

  #until(what: string, findFaults: () => string[] | Promise<string[]>): Promise<void> {
    return until(what, () => {
      this.#site.expectNoCrash();
      for (const application of this.#applications) application.expectRunning();
      assert.deepEqual(this.fleet.faults, []);
      return findFaults();
    });
  }

  async #addUsers(): Promise<void> {
    const [machine] = this.#site.members;
    machine.putFile('password', `${PASSWORD}\n`);
    for (const user of ['control', 'browser', 'analytics', 'worker']) await machine.ctl('user', 'add', user, '--password-file', 'password');
    await machine.ctl('user', 'add', 'billing', '--password-file', 'password', '--secret-key');
    await machine.ctl('operator', 'add', 'ann', '--role', 'admin', '--password-file', 'password');
    machine.putFile('devices.passwd', this.fleet.passwordFile());
    await machine.ctl('user', 'import', 'devices.passwd');
  }

  async #addSink(): Promise<void> {
    const { members, ownAddress } = this.#site;
    const { sql, port } = this.#database;
    const [{ hba_file }] = await sql('SHOW hba_file');
    appendFileSync(String(hba_file), `host all sink ${ownAddress}/24 scram-sha-256\n`);
    await sql(`SELECT pg_reload_conf(); ALTER USER sink PASSWORD '${PASSWORD}'`);
    await sql('CREATE TABLE readings (ts timestamptz NOT NULL, id text NOT NULL, temp float8)');
    await members[0].ctl('secret', 'set', 'db', '--file', 'password');
    const target = ['--to', `postgresql://sink@${ownAddress}:${port}/postgres`, '--secret', 'password=db', '--table', 'readings'];
    await members[2].ctl('sink', 'create', 'readings', '--filter', READINGS_FILTER, ...target);
  }
}
