import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { credentials, InterceptingCall, type Interceptor } from '@grpc/grpc-js';
import { CatalogueClient } from '../../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import type { Resource, User } from '../../../src/metadata/grpc/generated/robustmq/v1/resources.js';

export const NO_ID: Buffer = Buffer.alloc(0);

/** The token of `startStub`, unless a test gives it another. */
export const STUB_TOKEN = 'the-token-of-the-stub';

/** The token that a broker without `metadata.token` has generated. */
export function generatedToken(dataPath: string): string {
  return readFileSync(join(dataPath, 'secrets', 'grpc-token'), 'utf8').trim();
}

/** A client of one connection, that is closed with the test. @param token for the calls that name none; null: they have none. */
export function openClient(context: { after(end: () => void): void }, address: string, token: string | null = STUB_TOKEN): CatalogueClient {
  const addToken: Interceptor = (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, listener, next) => {
        if (token !== null && metadata.get('authorization').length === 0) metadata.set('authorization', `Bearer ${token}`);
        next(metadata, listener);
      },
    });
  const client = new CatalogueClient(address, credentials.createInsecure(), { interceptors: [addToken] });
  context.after(() => client.close());
  return client;
}

export function userOf(name: string, comment = '', tenant = '', roles?: readonly string[]): Resource {
  const value: User = { tenant, name, passwordHash: '', isSuperuser: false, comment, scram: [], roles: roles && { names: roles } };
  return { resource: { $case: 'user', value: { ...value, oldPasswordUntilMs: undefined } } };
}

export function idOf(number: number): Buffer {
  const id = Buffer.alloc(16);
  id.writeUInt32BE(number);
  return id;
}
