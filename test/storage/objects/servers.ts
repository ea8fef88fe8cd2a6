import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { userInfo } from 'node:os';
import type { ObjectStoreOptions } from '../../../src/storage/objects/ports.js';

/*
  The servers that tests of object storage can use. real-servers.sh starts the last two and sets their variables.

    MOTO_SERVER        the program moto_server, which is started here. It accepts wrong checksums and signatures
    TEST_S3_ENDPOINT   a running S3 server, with TEST_S3_BUCKET (test), TEST_S3_ACCESS_KEY (test) and TEST_S3_SECRET (test-secret)
    TEST_WEBHDFS       host:port of a running name node whose superuser is this user
*/

export interface S3Server {
  readonly endpoint: string;
  /** `s3://bucket/prefix` with a prefix that has never been used. */
  readonly url: string;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Whether it refuses wrong checksums and signatures. */
  readonly isStrict: boolean;
  /** Another URL in the same bucket. */
  freshUrl(): string;
  /** Ends moto. A server that was given goes on. */
  stop(): Promise<void>;
}

const { MOTO_SERVER, TEST_S3_ENDPOINT, TEST_S3_BUCKET, TEST_S3_ACCESS_KEY, TEST_S3_SECRET, TEST_WEBHDFS } = process.env;

/** Each is the reason to skip a test, or false. */
export const NO_MOTO: string | false = !MOTO_SERVER && 'MOTO_SERVER does not name the program moto_server';
export const NO_GIVEN_S3: string | false = !TEST_S3_ENDPOINT && 'TEST_S3_ENDPOINT is not set (see real-servers.sh)';
export const NO_S3: string | false = NO_GIVEN_S3 && NO_MOTO;
export const NO_HDFS: string | false = !TEST_WEBHDFS && 'TEST_WEBHDFS is not set (see real-servers.sh)';

/** Options in which nothing is set but what is given. */
export function storeOptions(given: Partial<ObjectStoreOptions> & { readonly url: string }): ObjectStoreOptions {
  const { url, endpoint = '', region = '', accessKeyId = '', secretAccessKey = '', asksInstance = false } = given;
  const { user = '', token = '', authorities = '', environment = {} } = given;
  return { ...given, url, endpoint, region, accessKeyId, secretAccessKey, asksInstance, user, token, authorities, environment };
}

/** The given server if there is one, and otherwise moto. Skip the test with NO_S3. `storeOptions(server)` opens it. */
export async function startS3(): Promise<S3Server> {
  return NO_GIVEN_S3 ? startMoto() : givenS3();
}

export function givenS3(): S3Server {
  assert.ok(TEST_S3_ENDPOINT, 'skip the test with NO_GIVEN_S3');
  const freshUrl = (): string => `s3://${TEST_S3_BUCKET ?? 'test'}/${freshName()}`;
  return {
    endpoint: TEST_S3_ENDPOINT,
    url: freshUrl(),
    region: 'us-east-1',
    accessKeyId: TEST_S3_ACCESS_KEY ?? 'test',
    secretAccessKey: TEST_S3_SECRET ?? 'test-secret',
    isStrict: true,
    freshUrl,
    stop: () => Promise.resolve(),
  };
}

export async function startMoto(): Promise<S3Server> {
  assert.ok(MOTO_SERVER, 'skip the test with NO_MOTO');
  const child = spawn(MOTO_SERVER, ['-H', '127.0.0.1', '-p', '0'], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { PATH: process.env.PATH, AWS_EC2_METADATA_DISABLED: 'true' },
  });
  const kill = (): void => void child.kill('SIGKILL');
  process.once('exit', kill);
  const closed = new Promise((resolve) => child.once('close', resolve));
  const stop = async (): Promise<void> => {
    process.off('exit', kill);
    kill();
    await closed;
  };
  try {
    const endpoint = await new Promise<string>((resolve, reject) => {
      let output = '';
      const read = (text: string): void => {
        output += text;
        const address = /Running on (http:\/\/127\.0\.0\.1:\d+)\D/.exec(output)?.[1];
        if (address === undefined) return;
        child.stderr.off('data', read).resume(); // It logs each request, and would block on a full pipe.
        resolve(address);
      };
      child.stderr.setEncoding('utf8').on('data', read);
      child.once('error', reject).once('close', () => reject(new Error(`moto ended: ${output}`)));
    });
    const created = await fetch(`${endpoint}/test`, { method: 'PUT' });
    assert.equal(created.status, 200, await created.text());
    const freshUrl = (): string => `s3://test/${freshName()}`;
    const keys = { accessKeyId: 'test', secretAccessKey: 'test-secret' };
    return { endpoint, url: freshUrl(), region: 'us-east-1', ...keys, isStrict: false, freshUrl, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Creates a new folder in the given HDFS, and returns the options that open it. Skip the test with NO_HDFS. */
export async function freshHdfsFolder(): Promise<ObjectStoreOptions> {
  const path = `/robustmq-tests/${freshName()}`;
  const user = userInfo().username;
  const response = await fetch(`http://${TEST_WEBHDFS}/webhdfs/v1${path}?op=MKDIRS&user.name=${user}`, { method: 'PUT' });
  assert.deepEqual(await response.json(), { boolean: true });
  return storeOptions({ url: `webhdfs://${TEST_WEBHDFS}${path}`, user });
}

function freshName(): string {
  return `run-${randomBytes(6).toString('hex')}`;
}
