import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACL_RULES, USER_DELETE, USER_PUT } from '../../src/admin/questions/mqtt-access.js';
import { runCtl } from '../../src/launcher/ctl/run.js';
import type { Terminal } from '../../src/launcher/ctl/terminal.js';
import { checkLane, lanesOnDisk } from '../../src/runtime/core/data-directory/journal-check.js';
import { saveBackup } from '../../src/runtime/operations/backup/save-backup.js';
import { read, run, said } from '../clients/run-ctl.js';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { NO_BROWSER, openDashboard } from '../dashboard/open-page.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { sharedNode } from '../runtime/shared-node.js';
import { Operator } from './operator.js';

/* What operators are told before the first rule or user changes things for everybody. */

const REST = ['the-rest', 'the-rest-of-exchanges', 'the-rest-of-queues'];
const ADD = ['acl', 'add', 'no-guest', 'deny', 'cmd/#', '--user', 'guest'];

/** Adds the rule in a terminal. @returns what the operator saw. */
async function addInTerminal(broker: BrokerProcess, answer: 'yes' | 'no' | 'interrupt'): Promise<string> {
  const abort = new AbortController();
  let seen = '';
  const terminal: Terminal = {
    out: async () => {},
    err: (text) => {
      seen += text;
    },
    isInteractive: true,
    hasProgress: false,
    signal: abort.signal,
    confirm: async (question) => {
      seen += question;
      if (answer === 'interrupt') abort.abort('interrupted');
      return answer === 'yes';
    },
    secret: async () => '',
  };
  await runCtl({ args: [...ADD, '--data-path', broker.dataPath], saveBackup, journal: { lanesOnDisk, checkLane }, terminal });
  return seen;
}

test('first rule: robust-ctl says how many clients it restricts, and offers to allow the rest', async (context) => {
  const broker = new BrokerProcess({ settings: ['runtime.shards=3'] });
  context.after(() => broker.dispose());
  await broker.start();
  for (let i = 0; i < 2; i += 1) await connectClient(context, `mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`);
  const deleteRules = async (): Promise<string[]> => {
    const names: string[] = (await read(broker, 'acl', 'list')).items.map(({ name }: { name: string }) => name);
    for (const name of names) await said(broker, 'acl', 'delete', name, '--yes');
    return names;
  };
  /** Also deletes the closing rules that the others leave. */
  const takeRules = async (): Promise<string[]> => {
    const names = await deleteRules();
    await deleteRules();
    return names;
  };
  assert.match(
    await addInTerminal(broker, 'yes'),
    /first rule[\s\S]*2 connected clients[\s\S]*Allow all other topics, queues and exchanges now\?/,
  );
  assert.equal(await addInTerminal(broker, 'yes'), '', 'only the first rule is asked about');
  assert.deepEqual(await takeRules(), ['no-guest', ...REST]);
  await addInTerminal(broker, 'no');
  assert.deepEqual(await takeRules(), ['no-guest']);
  await addInTerminal(broker, 'interrupt');
  assert.deepEqual(await takeRules(), []);

  assert.match((await run(broker, ...ADD)).err, /^Warning: .*2 connected clients/);
  assert.deepEqual(await takeRules(), ['no-guest']);
  await said(broker, ...ADD, '--allow-rest');
  assert.deepEqual(await takeRules(), ['no-guest', ...REST]);
});

test('first rule: the dialog counts the clients that it cannot check, and allows the rest', { skip: NO_BROWSER }, async (context) => {
  const node = await sharedNode('runtime.shards=3', 'http.enabled=true');
  const operator = new Operator(node);
  await operator.allow('groups', '*', { actions: ['use-group'] }); // It is no rule about topics.
  const device = await connectClient(context, urlOf(node), { protocolVersion: 5 });
  const { page } = await openDashboard(context, node);
  await page.getByRole('link', { name: 'Access rules', exact: true }).click();
  await page.getByRole('button', { name: 'New rule' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText(/This is the first rule about topics/).waitFor();
  await dialog.getByLabel('Name', { exact: true }).fill('no-guest');
  await dialog.locator('[name=permission]').selectOption('deny');
  await dialog.getByLabel('User name').fill('guest');
  await dialog.getByLabel('Topic filter').fill('cmd/#');
  await dialog.getByText(/1 connected client has not used any topic yet/).waitFor();
  await dialog.getByRole('button', { name: 'Create' }).click();
  await page.getByText('Saved the rule "no-guest".').waitFor();
  assert.deepEqual((await operator.ask(ACL_RULES.list, {})).items.map(({ name }) => name).sort(), ['groups', 'no-guest', ...REST]);
  await device.publishAsync('site/1', 'x', { qos: 1 });
});

test('first user: what is said about clients without a user name follows the settings', async () => {
  const operator = new Operator(await sharedNode('runtime.shards=3', 'http.enabled=true', 'auth.anonymous=false'));
  assert.match((await operator.ask(USER_PUT, { name: 'ann', password: '' })).text, /Clients without credentials are refused/);
  assert.match((await operator.ask(USER_DELETE, { name: 'ann' })).text, /only clients that another authentication source accepts/);
});
