import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { skipFileIf, withoutOpenssl } from '../../../harness/requirements.js';
import { settingsFor, withNode } from '../../running-node.js';
import { TestAuthority } from '../../test-authority.js';

skipFileIf(withoutOpenssl());

test('https: people sign in over TLS with a cookie that no plain page gets, and a new certificate needs no restart', async () => {
  const authority = new TestAuthority('ours');
  for (const name of ['one', 'two']) authority.issue(name, `/CN=${name}`);
  const put = (name: string): void => {
    for (const end of ['pem', 'key']) copyFileSync(authority.path(`${name}.${end}`), authority.path(`server.${end}`));
  };
  put('one');
  const settings = settingsFor('node', 3);
  const token = 'a-token-of-sixteen-characters';
  const tls = { ...settings.http.tls, enabled: true, cert: authority.path('server.pem'), key: authority.path('server.key') };
  await withNode({ ...settings, http: { ...settings.http, enabled: true, token, tls } }, async (node) => {
    assert.ok(node.dashboardUrl().startsWith(`https://${node.httpAddress}/dashboard/#/link/`));
    const ask = async (method: string, body = ''): Promise<{ readonly reply: IncomingMessage; readonly shown: string }> => {
      const headers = { 'content-type': 'application/json' };
      const options = { method, ca: authority.read('ca.pem'), agent: false, headers } as const;
      const sent = request(`https://${node.httpAddress}/api/v1/session?quiet`, options).end(body);
      const [reply]: IncomingMessage[] = await once(sent, 'response');
      const { socket } = reply;
      assert.ok(socket instanceof TLSSocket);
      const shown = String(socket.getPeerCertificate().subject.CN);
      reply.resume();
      return { reply, shown };
    };
    const { reply, shown } = await ask('POST', JSON.stringify({ token }));
    assert.deepEqual([reply.statusCode, shown], [200, 'one']);
    assert.match(
      String(reply.headers['set-cookie']),
      /^__Host-robustmq-\d+=\S+; Path=\/; HttpOnly; SameSite=Strict; Secure; Max-Age=43200$/,
    );
    put('two');
    assert.deepEqual(await node.certificates.reload(), [{ listener: 'http.tls', fault: null }]);
    assert.equal((await ask('GET')).shown, 'two');
    assert.equal(node.certificates.expiries.length, 1, 'and its end is watched');
  });
});
