import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import http, { type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { openObjectStore } from '../../../src/storage/objects/open-store.js';
import { type ByteRange, ObjectError, type ObjectFault, type ObjectStore } from '../../../src/storage/objects/ports.js';
import { storeOptions } from './servers.js';

/** A signal that is never aborted. */
export function patient(): AbortSignal {
  return new AbortController().signal;
}

export async function openStore(context: TestContext, options: Parameters<typeof storeOptions>[0]): Promise<ObjectStore> {
  const store = await openObjectStore(storeOptions(options));
  context.after(() => store.close());
  return store;
}

export function temporaryFolder(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-objects-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export async function read(store: ObjectStore, name: string, range: ByteRange | null = null): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  await store.get(name, range, (piece) => pieces.push(piece), patient());
  return Buffer.concat(pieces);
}

/** The sorted names of all pages. */
export async function namesIn(store: ObjectStore, folder: string): Promise<string[]> {
  const names: string[] = [];
  let next: string | null = null;
  do {
    const page = await store.list(folder, next, patient());
    names.push(...page.objects.map(({ name }) => name));
    next = page.next;
  } while (next !== null);
  return names.sort();
}

export async function failsWith(call: Promise<unknown>, fault: ObjectFault, message: RegExp = /./): Promise<ObjectError> {
  const error = await call.then(
    () => assert.fail(`the call succeeded instead of failing with ${fault}`),
    (reason: unknown) => reason,
  );
  if (!(error instanceof ObjectError)) throw error;
  assert.equal(error.fault, fault, `${error.fault} instead of ${fault}: ${error.message}`);
  assert.match(error.message, message);
  return error;
}

export async function allCallsFailWith(store: ObjectStore, fault: ObjectFault, signal: AbortSignal = patient()): Promise<void> {
  const bytes = Buffer.from('bytes');
  await failsWith(store.put('a/b', [bytes], signal), fault);
  await failsWith(store.create('a/b', bytes, signal), fault);
  await failsWith(store.get('a/b', null, assert.ifError, signal), fault);
  await failsWith(store.head('a/b', signal), fault);
  await failsWith(store.list('a/', null, signal), fault);
  await failsWith(store.delete('a/b', signal), fault);
}

export interface MockServer {
  readonly endpoint: string;
  readonly host: string;
  readonly requests: readonly IncomingMessage[];
}

/** A server on loopback that answers as the test says, when it has the request's body. */
export async function mockServer(
  context: TestContext,
  answer: (request: IncomingMessage, response: ServerResponse, body: Buffer) => unknown,
): Promise<MockServer & { readonly server: http.Server }> {
  const requests: IncomingMessage[] = [];
  const server = http.createServer((request, response) => {
    requests.push(request);
    buffer(request).then(
      (body) => answer(request, response, body),
      () => response.destroy(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const address = server.address();
  assert.ok(address !== null && typeof address === 'object');
  return { endpoint: `http://127.0.0.1:${address.port}`, host: `127.0.0.1:${address.port}`, requests, server };
}

export function refuseAsS3(response: ServerResponse, status: number, code: string, message = '', more = ''): void {
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message>${more}</Error>`);
}
