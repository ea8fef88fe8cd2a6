import type { Credentials } from '../../auth/passwords/credentials.js';
import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { secretKeyText } from '../../base/secret-keys.js';
import type { Command } from '../../metadata/catalogue/commands.js';
import { TENANT_DEFAULT } from '../../metadata/catalogue/resources.js';
import { type BootstrapSettings, type BootstrapUser, bootstrapUsersOf } from '../../settings/bootstrap-schema.js';
import { type AccountKind, isMarked, markCommand } from '../serving/metadata/bootstrap-marks.js';
import type { MetadataLink } from './metadata-link.js';

const COMMENT = 'Created from the bootstrap settings';
const RETRY_MS = 1000;

type Metadata = Pick<MetadataLink, 'catalogue' | 'propose'>;

interface Account {
  readonly kind: AccountKind;
  readonly name: string;
  readonly password: string;
  readonly exists: boolean;
  put(credentials: Credentials): Command;
  delete(revision: number): Command;
}

/**
 * Creates the accounts of [bootstrap] that this cluster has never had. All nodes may do so at once. Without a metadata leader it keeps
 * trying in the background, so that the node still starts.
 * @throws BrokerError RMQ-1002 if an account is invalid.
 */
export async function createBootstrapAccounts(
  settings: BootstrapSettings,
  metadata: Metadata,
  log: Logger,
  isRunning: () => boolean,
): Promise<void> {
  const accounts = bootstrapUsersOf(settings).map((user) => userAccount(user, metadata));
  if (settings.operator_password !== '') accounts.push(operatorAccount(settings, metadata));
  try {
    for (const account of accounts) await createOnce(account, metadata, log);
  } catch (error) {
    if (!(error instanceof BrokerError && error.code === 'RMQ-1029')) throw error;
    log.warn('bootstrap.waiting', 'the bootstrap accounts will be created when the cluster has a metadata leader');
    setTimeout(() => {
      if (!isRunning()) return;
      createBootstrapAccounts(settings, metadata, log, isRunning).catch((cause: unknown) =>
        log.error('bootstrap.failed', 'a bootstrap account was not created', { error: cause }),
      );
    }, RETRY_MS).unref();
  }
}

async function createOnce(account: Account, metadata: Metadata, log: Logger): Promise<void> {
  const { kind, name } = account;
  if (isMarked(metadata.catalogue.reader, kind, name)) {
    log.info('bootstrap.skipped', `${kind} "${name}" was created earlier, so its bootstrap password is not applied again`);
    return;
  }
  if (account.exists) {
    await metadata.propose([markCommand(kind, name, false)]);
    log.info('bootstrap.skipped', `${kind} "${name}" already exists and keeps its password`);
    return;
  }
  // Both commands are one entry of the log, so a crash cannot separate them.
  const [created, marked] = await metadata.propose([account.put(await credentialsOf(account)), markCommand(kind, name, true)]);
  if (!created.isOk) {
    if (created.code !== 'exists') throw new BrokerError('RMQ-1002', `(bootstrap ${kind} "${name}": ${created.detail})`);
  } else if (!marked.isOk && marked.code === 'exists') {
    // This node's copy of the catalogue was behind: the account had been created and deleted.
    await metadata.propose([account.delete(created.revision)]);
  } else log.info('bootstrap.created', `created ${kind} "${name}"`);
}

async function credentialsOf({ kind, name, password }: Account): Promise<Credentials> {
  const { makeCredentials } = await import('../../auth/passwords/credentials.js');
  try {
    return await makeCredentials(password);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new BrokerError('RMQ-1002', `(bootstrap ${kind} "${name}": ${error.message})`, { cause: error });
  }
}

function userAccount({ name, password, superuser, secret_key }: BootstrapUser, { catalogue }: Metadata): Account {
  const key = { tenant: TENANT_DEFAULT, name };
  const secretKeys = secret_key ? [secretKeyText(password)] : [];
  return {
    kind: 'user',
    name,
    password,
    exists: catalogue.reader.get('user', key) !== null,
    put: ({ passwordHash, scram }) => ({
      kind: 'put-user',
      value: { ...key, passwordHash, scram: [...scram, ...secretKeys], isSuperuser: superuser, comment: COMMENT },
      expected: 0,
    }),
    delete: (expected) => ({ kind: 'delete-user', key, expected }),
  };
}

function operatorAccount({ operator: name, operator_password: password }: BootstrapSettings, { catalogue }: Metadata): Account {
  return {
    kind: 'operator',
    name,
    password,
    exists: catalogue.reader.get('operator', { name }) !== null,
    put: ({ passwordHash }) => ({
      kind: 'put-operator',
      value: { name, passwordHash, role: 'admin', tenant: '', comment: COMMENT },
      expected: 0,
    }),
    delete: (expected) => ({ kind: 'delete-operator', key: { name }, expected }),
  };
}
