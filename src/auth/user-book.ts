import type { CatalogueReader } from '../metadata/ports.js';
import { hasHadCredentials, isOpenToAnonymous, isTenantName } from '../metadata/ports.js';

/** A user of the catalogue. */
export interface KnownUser {
  readonly revision: number;
  readonly passwordHash: string;
  readonly isSuperuser: boolean;
  readonly scram: readonly string[];
  /** It may have expired. */
  readonly oldPassword?: { readonly passwordHash: string; readonly scram: readonly string[]; readonly untilMs: number } | undefined;
}

/** Users of the catalogue, as this thread's copy has them. */
export class UserBook {
  /** A user changed; null: any may have. */
  onChanged: (user: { readonly tenant: string; readonly name: string } | null) => void = () => {};
  readonly #reader: () => CatalogueReader;

  constructor(reader: () => CatalogueReader) {
    this.#reader = reader;
  }

  find(tenant: string, name: string): KnownUser | null {
    return this.#reader().get('user', { tenant, name });
  }

  /** Users of all tenants. */
  get count(): number {
    return this.#reader().count('user');
  }

  hasTenant(name: string): boolean {
    return isTenantName(this.#reader(), name);
  }

  get hasHadCredentials(): boolean {
    return hasHadCredentials(this.#reader());
  }

  /** Whether the tenant admits the anonymous clients of listeners that belong to other tenants. */
  admitsAnonymousVisitors(tenant: string): boolean {
    return isOpenToAnonymous(this.#reader(), tenant, false);
  }

  hasAny(tenant: string): boolean {
    return this.#reader().countIn('user', tenant) > 0;
  }
}
