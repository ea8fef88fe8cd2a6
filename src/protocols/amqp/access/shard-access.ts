import { ANONYMOUS, GUEST, type Identity, identityIn } from '../../../auth/ports.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { Login } from '../../../broker/admission/ports.js';
import { Refusal } from '../message/refusal.js';
import { ClientAccess } from './client-access.js';
import { ConnectionLogin, type LoginParts } from './login.js';
import type { AccessParts } from './parts.js';
import type { Access, AmqpLogin, Vhost, Vhosts } from './ports.js';
import { identityOfKey } from './user-key.js';
import { CatalogueVhosts } from './vhosts.js';

/** An operator of the broker. Its role has been checked before a shard is asked. */
const OPERATOR: Identity = {
  tenant: DEFAULT_TENANT,
  user: 'operator',
  clientId: '',
  address: '',
  isSuperuser: true,
  source: '',
  expiresAtMs: 0,
  rules: null,
};

/** The vhosts, logins and rights of AMQP on one shard. */
export class ShardAccess {
  readonly #parts: LoginParts;
  #limitChanges = 0;

  constructor(parts: AccessParts) {
    const vhosts = new CatalogueVhosts(parts.catalogue, parts.catchAll);
    this.#parts = { ...parts, vhosts, counted: new Set(), onIdentityChanged: () => vhosts.tellChanged() };
  }

  get vhosts(): Vhosts {
    return this.#parts.vhosts;
  }

  login(login: Login): AmqpLogin {
    return new ConnectionLogin(this.#parts, login);
  }

  /** @param userKey as of user-key.ts, or empty for an operator, who has all rights. */
  operatorAccess(vhost: Vhost, userKey: string): Access | Refusal {
    const parts = this.#parts;
    if (userKey === '') return new ClientAccess(parts, parts.vhosts, vhost, { ...OPERATOR, tenant: vhost.tenant }, OPERATOR.user, null);
    const account = identityOfKey(parts.catalogue, userKey);
    if (account === null) return new Refusal('ACCESS_REFUSED', 'the user does not exist');
    const identity = identityIn(vhost.tenant, account, 'management API');
    const name = account.tenant === DEFAULT_TENANT ? account.user : `${account.tenant}@${account.user}`;
    const user = account.user === ANONYMOUS ? GUEST : name;
    if (parts.rights.permissionOf(identity)?.isGranted === false || parts.gate.refuseIfBanned({ ...identity, clientId: '' }) !== null)
      return new Refusal('ACCESS_REFUSED', `access to vhost '${vhost.name}' refused for user '${user}'`);
    return new ClientAccess(parts, parts.vhosts, vhost, identity, user, null);
  }

  /** Within a turn: vhosts, rules, permissions or limits have changed. @param limitChanges how often limits have changed. */
  onChanged(limitChanges: number): void {
    if (limitChanges !== this.#limitChanges) for (const limits of this.#parts.counted) limits.recount();
    this.#limitChanges = limitChanges;
    this.#parts.vhosts.tellChanged();
  }
}
