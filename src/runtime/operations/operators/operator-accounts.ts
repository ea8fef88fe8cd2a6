import { createHash } from 'node:crypto';
import type { Accounts, Grant } from '../../../admin/ports.js';
import type { BackOff } from '../../../auth/chain/failed-logins.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { OperatorValue, ResourceRecord } from '../../../metadata/catalogue/resources.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import type { OperatorPasswords } from './operator-passwords.js';

const PROOF_LENGTH = 16;
const TOKENS_MAX = 10_000;

export interface OperatorAccountsOptions {
  readonly catalogue: ThreadCatalogue;
  readonly clock: Clock;
  readonly log: Logger;
  /** As for clients, by the settings in force. */
  readonly backOff: () => BackOff;
}

/** Operators and API tokens, as the catalogue has them now. On the main thread; what verifies passwords is loaded with the first one. */
export class OperatorAccounts implements Accounts {
  readonly #options: OperatorAccountsOptions;
  /** Names by hash; null: to be made anew. */
  #tokens: ReadonlyMap<string, string> | null = null;
  #passwords: Promise<OperatorPasswords> | null = null;

  constructor(options: OperatorAccountsOptions) {
    this.#options = options;
    options.catalogue.follow('api-token', () => {
      this.#tokens = null;
    });
  }

  operator(name: string): Grant | null {
    const record = this.#options.catalogue.reader.get('operator', { name });
    return record === null ? null : grantOf(record, record.passwordHash);
  }

  token(name: string): Grant | null {
    const record = this.#options.catalogue.reader.get('api-token', { name });
    if (record === null || (record.endsAtMs !== 0 && record.endsAtMs <= this.#options.clock.nowMs())) return null;
    return grantOf(record, record.hash);
  }

  tokenOf(secret: string): Grant | null {
    const { reader } = this.#options.catalogue;
    this.#tokens ??= new Map(reader.list('api-token', { limit: TOKENS_MAX }).map(({ hash, name }) => [hash, name]));
    const name = this.#tokens.get(createHash('sha256').update(secret).digest('hex'));
    return name === undefined ? null : this.token(name);
  }

  async signIn(name: string, password: string, address: string): Promise<Grant> {
    const { catalogue, ...options } = this.#options;
    this.#passwords ??= import('./operator-passwords.js').then(({ OperatorPasswords: Passwords }) => new Passwords(options));
    const record = catalogue.reader.get('operator', { name });
    const passwordHash = record?.passwordHash ?? '';
    await (await this.#passwords).check({ name, passwordHash, password, address });
    return grantOf(record ?? NOBODY, passwordHash);
  }

  async close(): Promise<void> {
    await (await this.#passwords)?.close();
  }
}

/** No password is his. */
const NOBODY: OperatorValue = { name: '', passwordHash: '', role: 'viewer', tenant: '', comment: '' };

function grantOf(
  { name, role, tenant }: Pick<OperatorValue | ResourceRecord<'api-token'>, 'name' | 'role' | 'tenant'>,
  secret: string,
): Grant {
  const proof = createHash('sha256').update(secret).digest('base64url').slice(0, PROOF_LENGTH);
  return { name, role, tenant: tenant === '' ? null : tenant, proof };
}
