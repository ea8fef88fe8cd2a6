import https from 'node:https';
import { join } from 'node:path';
import { fromHttp } from '@aws-sdk/credential-provider-http';
import { fromIni } from '@aws-sdk/credential-provider-ini';
import { fromTokenFile, fromWebToken } from '@aws-sdk/credential-provider-web-identity';
import { parseKnownFiles } from '@smithy/core/config';
import { fromInstanceMetadata } from '@smithy/credential-provider-imds';
import { tunnelThrough } from '../http-client.js';
import { HttpProxy } from '../http-proxy.js';
import type { ObjectStoreOptions } from '../ports.js';

/*
  The sources of credentials that need the AWS SDK, in its usual order: shared files, a web identity, the container, the instance.
  This file is loaded only if neither the settings nor the environment have keys.

  The SDK's own chain is not used, because it asks the instance's metadata address whenever it finds nothing else. The SDK has three more
  ways to that address, and each is closed here: a profile's `credential_source`, a client without a region, and `defaults_mode = auto`.
*/

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

type Profile = Readonly<Record<string, string | undefined>>;
type Environment = ObjectStoreOptions['environment'];

const REQUEST_MS_MAX = 5000;
/** A profile with none of these keys has only settings such as a region. */
const CREDENTIAL_KEYS = ['aws_access_key_id', 'role_arn', 'credential_process', 'credential_source'];
const LOGIN_KEYS = ['sso_session', 'sso_start_url', 'sso_account_id', 'sso_region', 'sso_role_name', 'login_session'];

/** The first source that is configured decides: if it fails, no other identity is tried instead. */
export async function findCredentials(options: ObjectStoreOptions, region: string): Promise<Credentials> {
  const { environment } = options;
  const endpoint = environment.AWS_ENDPOINT_URL_STS || environment.AWS_ENDPOINT_URL;
  const viaProxy = options.proxy ? { httpsAgent: tunnelThrough(new HttpProxy(options.proxy), new https.Agent(), '') } : {};
  const clientConfig = {
    region,
    defaultsMode: 'standard',
    maxAttempts: 1,
    requestHandler: { connectionTimeout: REQUEST_MS_MAX, requestTimeout: REQUEST_MS_MAX, throwOnRequestTimeout: true, ...viaProxy },
    ...(endpoint ? { endpoint } : {}),
  };
  const fromFiles = await readProfile(options, clientConfig);
  if (fromFiles !== null) return fromFiles;
  if (environment.AWS_WEB_IDENTITY_TOKEN_FILE && environment.AWS_ROLE_ARN) {
    return fromTokenFile({
      webIdentityTokenFile: environment.AWS_WEB_IDENTITY_TOKEN_FILE,
      roleArn: environment.AWS_ROLE_ARN,
      roleSessionName: environment.AWS_ROLE_SESSION_NAME || 'robustmq',
      clientConfig,
    })();
  }
  if (environment.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI || environment.AWS_CONTAINER_CREDENTIALS_FULL_URI)
    return askContainer(environment);
  if (mayAskInstance(options)) return fromInstanceMetadata({ timeout: REQUEST_MS_MAX, maxRetries: 0 })();
  throw new Error(
    "the settings, the environment and the shared files have no keys, there is no web identity or container role, and the instance's metadata address may not be asked",
  );
}

function mayAskInstance({ asksInstance, environment }: ObjectStoreOptions): boolean {
  return asksInstance && environment.AWS_EC2_METADATA_DISABLED?.toLowerCase() !== 'true';
}

/** @returns null if the shared files configure no credentials. */
async function readProfile(options: ObjectStoreOptions, clientConfig: object): Promise<Credentials | null> {
  const { environment } = options;
  const inHome = (file: string): string => (environment.HOME ? join(environment.HOME, '.aws', file) : '');
  const profile = environment.AWS_PROFILE || 'default';
  const files = {
    profile,
    filepath: environment.AWS_SHARED_CREDENTIALS_FILE || inHome('credentials'),
    configFilepath: environment.AWS_CONFIG_FILE || inHome('config'),
  };
  // This refreshes the SDK's cache of the files. `fromIni` then reads from that cache, so it uses the very text that is checked here.
  const chain = chainOf(profile, await parseKnownFiles({ ...files, ignoreCache: true }));
  if (chain.length === 0 && environment.AWS_PROFILE) throw new Error(`the shared files have no profile "${profile}"`);
  const has = (keys: readonly string[]): boolean => chain.some((link) => keys.some((key) => link[key] !== undefined));
  if (has(LOGIN_KEYS)) throw new Error(`the profile "${profile}" needs an interactive login, which a server cannot renew`);
  if (!has(CREDENTIAL_KEYS)) return null;
  if (!mayAskInstance(options) && chain.some((link) => link.credential_source === 'Ec2InstanceMetadata')) {
    throw new Error(`the profile "${profile}" needs the instance's metadata address, which may not be asked`);
  }
  try {
    return await fromIni({
      ...files,
      clientConfig,
      // The SDK does not pass `clientConfig` on to the web identity of a profile.
      roleAssumerWithWebIdentity: ({ RoleArn, RoleSessionName, WebIdentityToken }) =>
        fromWebToken({ roleArn: RoleArn, roleSessionName: RoleSessionName, webIdentityToken: WebIdentityToken, clientConfig })(),
    })();
  } catch (error) {
    // The SDK's message would have the command line and its output, and either may contain a secret.
    throw has(['credential_process']) ? new Error(`the profile "${profile}", which has a credential_process, gave none`) : error;
  }
}

/** The profile and those that it takes its credentials from. */
function chainOf(name: string, profiles: Readonly<Record<string, Profile | undefined>>): Profile[] {
  const chain: Profile[] = [];
  let link = profiles[name];
  while (link !== undefined && !chain.includes(link)) {
    chain.push(link);
    link = link.source_profile === undefined ? undefined : profiles[link.source_profile];
  }
  return chain;
}

function askContainer(environment: Environment): Promise<Credentials> {
  return fromHttp({
    awsContainerCredentialsRelativeUri: environment.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI ?? '',
    awsContainerCredentialsFullUri: environment.AWS_CONTAINER_CREDENTIALS_FULL_URI ?? '',
    awsContainerAuthorizationToken: environment.AWS_CONTAINER_AUTHORIZATION_TOKEN ?? '',
    awsContainerAuthorizationTokenFile: environment.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE ?? '',
    timeout: REQUEST_MS_MAX,
    maxRetries: 0,
  })();
}
