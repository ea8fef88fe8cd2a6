import assert from 'node:assert/strict';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { test } from 'node:test';
import { allCallsFailWith, failsWith, type MockServer, mockServer, namesIn, openStore, patient, read } from '../store-calls.js';

/* Answers that the real HDFS of the tests gives only with more nodes or with security. */

function refuse(response: ServerResponse, status: number, exception: string, message = ''): void {
  response.writeHead(status).end(JSON.stringify({ RemoteException: { exception, message } }));
}

function sendStatus(response: ServerResponse, type: string, length = 0): void {
  response.end(JSON.stringify({ FileStatus: { pathSuffix: '', type, length, modificationTime: 1 } }));
}

function operationOf({ url }: IncomingMessage): string | null {
  return new URLSearchParams(url?.split('?')[1]).get('op');
}

test('WebHDFS: finds the active name node, and asks it first from then on', async (t) => {
  const broken = await mockServer(t, (_, response) => response.destroy());
  const standby = await mockServer(t, (_, response) => refuse(response, 403, 'StandbyException'));
  const active = await mockServer(t, (_, response) => sendStatus(response, 'FILE', 7));
  const store = await openStore(t, { url: `webhdfs://${broken.host},${standby.host},${active.host}/store` });
  await failsWith(store.head('a', patient()), 'unavailable');
  for (let round = 0; round < 2; round += 1) assert.equal((await store.head('a', patient()))?.bytes, 7);
  assert.deepEqual([broken.requests.length, standby.requests.length, active.requests.length], [1, 1, 2]);
});

test('WebHDFS: standby, safe mode and the 404 of a web server are unavailable', async (t) => {
  const answers: readonly ((response: ServerResponse) => unknown)[] = [
    (response) => refuse(response, 403, 'SecurityException', 'Failed to obtain user group information: StandbyException'),
    (response) => refuse(response, 403, 'SafeModeException'),
    (response) => response.writeHead(404).end('<html>'),
  ];
  for (const answer of answers) {
    const { host } = await mockServer(t, (_, response) => answer(response));
    await allCallsFailWith(await openStore(t, { url: `webhdfs://${host}/store` }), 'unavailable');
  }
});

test('WebHDFS: a token is sent instead of the user, and is not shown in errors', async (t) => {
  const { host, requests } = await mockServer(t, (_, response) => refuse(response, 403, 'InvalidToken', 'token hunter2 is expired'));
  const store = await openStore(t, { url: `webhdfs://${host}/store`, user: 'ann', token: 'hunter2' });
  await failsWith(read(store, 'a'), 'credentials', /token \[secret\] is expired/);
  assert.equal(requests[0].url, '/webhdfs/v1/store/a?op=OPEN&delegation=hunter2');
});

test('WebHDFS: a rename that did nothing is a failure, and the temporary file is deleted', async (t) => {
  const dataNode = await mockServer(t, (_, response) => response.writeHead(201).end());
  const nameNode: MockServer = await mockServer(t, (request, response) => {
    if (operationOf(request) === 'CREATE') return response.writeHead(307, { location: dataNode.endpoint }).end();
    if (operationOf(request) !== 'GETFILESTATUS') return response.end('{"boolean":false}');
    return request.url?.includes('/store/?') ? sendStatus(response, 'DIRECTORY') : refuse(response, 404, 'FileNotFoundException');
  });
  const store = await openStore(t, { url: `webhdfs://${nameNode.host}/store` });
  await failsWith(store.put('a', [Buffer.from('bytes')], patient()), 'unavailable', /did not rename/);
  assert.match(nameNode.requests.at(-1)?.url ?? '', /\/store\/a\.\w+\.tmp\?op=DELETE/);
  assert.deepEqual([nameNode.requests[1].headers['content-length'], dataNode.requests[0].headers['content-length']], ['0', '5']);
});

test('WebHDFS: a short answer for a file that is long enough is not damage', async (t) => {
  const { host } = await mockServer(t, (request, response) =>
    operationOf(request) === 'OPEN' ? response.end('half') : sendStatus(response, 'FILE', 8),
  );
  const store = await openStore(t, { url: `webhdfs://${host}/store` });
  await failsWith(read(store, 'a', { offset: 0, length: 8 }), 'unavailable');
  await failsWith(read(store, 'a', { offset: 4, length: 8 }), 'damaged');
});

test('WebHDFS: a server that repeats its first page does not cause an endless list', async (t) => {
  const FileStatus = [{ pathSuffix: 'a', type: 'FILE', length: 0, modificationTime: 1 }];
  const page = { DirectoryListing: { partialListing: { FileStatuses: { FileStatus } }, remainingEntries: 1 } };
  const { host } = await mockServer(t, (_, response) => response.end(JSON.stringify(page)));
  await failsWith(namesIn(await openStore(t, { url: `webhdfs://${host}/store` }), ''), 'unavailable');
});

test('WebHDFS: a write that an observer refuses goes to the active name node, as do later requests', async (t) => {
  const observer = await mockServer(t, (_, response) => refuse(response, 403, 'ObserverRetryOnActiveException'));
  const active = await mockServer(t, (_, response) => response.end('{"boolean":true}'));
  const store = await openStore(t, { url: `webhdfs://${observer.host},${active.host}/store` });
  for (const name of ['a', 'b']) await store.delete(name, patient());
  assert.deepEqual([observer.requests.length, active.requests.length], [1, 2]);
});
