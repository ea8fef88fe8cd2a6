import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUDIT_LIST } from '../../src/admin/questions/audit.js';
import { OIDC_CALLBACK_PATH } from '../../src/settings/oidc-schema.js';
import { IdentityProvider } from '../admin/oidc/identity-provider.js';
import { Cluster } from '../harness/cluster.js';
import type { ClusterNode } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

/** It is only named as the redirect URL. The test itself chooses the node for each request. */
const BALANCER = 'https://mq.example.com';
const ANN = { name: 'ann', password: 'correct horse battery' };
const WAIT_MS = 60_000;

interface Reply {
  readonly status: number;
  readonly cookie: string;
  readonly text: string;
}

async function call(node: ClusterNode, method: string, path: string, cookie: string, body?: object): Promise<Reply> {
  const response = await fetch(`http://${(await node.status()).httpAddress}/api/v1${path}`, {
    method,
    headers: { cookie, 'sec-fetch-site': 'same-origin', 'content-type': 'application/json', connection: 'close' },
    body: body === undefined ? null : JSON.stringify(body),
  });
  return { status: response.status, cookie: response.headers.get('set-cookie')?.split(';')[0] ?? '', text: await response.text() };
}

async function succeed(...request: Parameters<typeof call>): Promise<Reply> {
  const reply = await call(...request);
  assert.equal(reply.status, 200, reply.text);
  return reply;
}

/** A change waits only a few seconds for a slow node, so an overloaded one may follow later. */
async function expectOn(nodes: readonly ClusterNode[], { cookie }: Reply, status: number, what: string): Promise<void> {
  for (const node of nodes)
    await eventually(`${node.name}: ${what}`, async () => (await call(node, 'GET', '/session', cookie)).status === status, WAIT_MS);
}

test('cluster: a sign-in and its end hold on every node, and need no majority', async (context) => {
  const provider = await IdentityProvider.start(BALANCER);
  context.after(() => provider.close());
  await Cluster.use('loopback', async (cluster) => {
    const settings = [
      'runtime.shards=1', // One shard: sessions are on the main thread and in the catalogue.
      'http.enabled=true',
      ...provider.settings,
      `http.oidc.redirect_url=${BALANCER}${OIDC_CALLBACK_PATH}`,
    ];
    await cluster.startThree(undefined, () => settings);
    const all = cluster.members;
    const [n1, n2, n3] = all;

    const begun = await succeed(n1, 'POST', '/session/oidc', '');
    const person = await succeed(n2, 'POST', '/session', begun.cookie, { oidc: await provider.logIn(JSON.parse(begun.text).url, 'ann') });
    await expectOn(all, person, 200, 'single sign-on holds');

    await succeed(n1, 'POST', '/operators', person.cookie, ANN);
    const authorsOnN3 = async (): Promise<string[]> => {
      const { items } = AUDIT_LIST.answers.parse(JSON.parse((await succeed(n3, 'GET', '/audit?event=operator.*', person.cookie)).text));
      return items
        .filter(({ entry }) => entry.about === 'ann' && !entry.isRepeat)
        .map(({ entry }) => entry.who.replace(/^http \S+| \(.*/g, ''));
    };
    await eventually('another node has the author', async () => (await authorsOnN3()).join() === ' by sso ann', WAIT_MS);
    const signIn = (password = ANN.password): Promise<Reply> => succeed(n1, 'POST', '/session', '', { ...ANN, password });
    const [leaving, changing, other] = [await signIn(), await signIn(), await signIn()];
    for (const session of [leaving, changing, other]) await expectOn(all, session, 200, 'a sign-in by password holds');
    await succeed(n3, 'DELETE', '/session', leaving.cookie);
    await expectOn(all, leaving, 401, 'the sign-out holds');

    await succeed(n2, 'PUT', '/session/password', changing.cookie, { current: ANN.password, password: 'another password' });
    await expectOn(all, other, 401, 'a new password ends other sessions');
    await expectOn(all, changing, 200, 'the session that changed the password goes on');

    await Promise.all([n2.kill(), n3.kill()]);
    await expectOn([n1], person, 200, 'a session outlives the node that began it');
    const [during] = await Promise.all([signIn('another password'), succeed(n1, 'DELETE', '/session', changing.cookie)]);
    await expectOn([n1], during, 200, 'a sign-in needs no majority');
    await expectOn([n1], changing, 401, 'a sign-out needs no majority');
    await n2.start();
    await expectOn([n2], during, 200, 'the sign-in of the outage arrives');
    await expectOn([n2], changing, 401, 'the sign-out of the outage arrives');

    await succeed(n2, 'DELETE', '/operators/ann', person.cookie);
    await expectOn([n1, n2], during, 401, 'a deleted operator is signed out');
    await expectOn([n1, n2], person, 200, 'the person of the same name is not');
  });
});
