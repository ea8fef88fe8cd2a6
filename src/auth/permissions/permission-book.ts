import { isLocalAddress } from '../../base/ip-network.js';
import type { CatalogueReader, StoredPermission } from '../../metadata/ports.js';
import { GUEST, type Identity, type Permissions, type VhostPermission } from '../ports.js';
import { CompiledPermission } from './vhost-permission.js';

const NOTHING = new CompiledPermission({
  tenant: '',
  user: '',
  vhostTenant: '',
  isGranted: false,
  configure: '',
  write: '',
  read: '',
  topics: [],
});

/** The permissions in this thread's copy of the catalogue. */
export class PermissionBook implements Permissions {
  readonly #reader: CatalogueReader;
  readonly #compiled = new WeakMap<StoredPermission, VhostPermission>();

  constructor(reader: CatalogueReader) {
    this.#reader = reader;
  }

  of(identity: Identity): VhostPermission | null {
    if (identity.isSuperuser) return null;
    const { tenant, user } = identity.account ?? identity;
    const stored =
      this.#reader.count('permission') === 0 ? null : this.#reader.get('permission', { tenant, user, vhostTenant: identity.tenant });
    if (stored === null) return tenant === identity.tenant ? null : NOTHING;
    // RabbitMQ's definitions bring `guest` with its well-known password. AMQP decides at the login where it may come from.
    if (user === GUEST && identity.account === undefined && !isLocalAddress(identity.address)) return NOTHING;
    const permission = this.#compiled.get(stored) ?? new CompiledPermission(stored);
    this.#compiled.set(stored, permission);
    return permission;
  }
}
