import { isSeparateTenantName } from '../../../base/tenant-names.js';
import { tenantOfVhost, vhostOfTenant } from '../../../base/vhost-names.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { Vhost, Vhosts } from './ports.js';

/** The tenants in this thread's copy of the catalogue. The id of a vhost is that of its tenant's catch-all stream. */
export class CatalogueVhosts implements Vhosts {
  readonly #reader: CatalogueReader;
  readonly #catchAll: string;
  readonly #hooks: (() => void)[] = [];
  /** A vhost stays the same object until its record changes. The keys are the records of the catch-all streams. */
  readonly #known = new WeakMap<object, { readonly vhost: Vhost; readonly record: object | null }>();

  /** @param catchAll the name of the stream that every tenant has. */
  constructor(reader: CatalogueReader, catchAll: string) {
    this.#reader = reader;
    this.#catchAll = catchAll;
  }

  all(): readonly Vhost[] {
    return this.#reader.list('tenant', { limit: Number.MAX_SAFE_INTEGER }).flatMap(({ name }) => this.ofTenant(name) ?? []);
  }

  find(name: string): Vhost | null {
    return this.ofTenant(tenantOfVhost(name));
  }

  findById(id: number): Vhost | null {
    const stream = this.#reader.streamOfId(id);
    return stream?.name === this.#catchAll ? this.ofTenant(stream.tenant) : null;
  }

  isDeleted(id: number): boolean {
    return this.#reader.get('deleted-stream', { id }) !== null;
  }

  onChanged(hook: () => void): void {
    this.#hooks.push(hook);
  }

  tellChanged(): void {
    for (const hook of this.#hooks) hook();
  }

  ofTenant(tenant: string): Vhost | null {
    const stream = this.#reader.get('stream', { tenant, name: this.#catchAll });
    if (stream === null || !isSeparateTenantName(tenant)) return null;
    const record = this.#reader.get('vhost', { tenant });
    const known = this.#known.get(stream);
    if (known?.record === record) return known.vhost;
    const vhost: Vhost = {
      name: vhostOfTenant(tenant),
      tenant,
      id: stream.id,
      defaultQueueType: record?.defaultQueueType ?? 'classic',
      queuesMax: record === null || record.queuesMax < 0 ? null : record.queuesMax,
    };
    this.#known.set(stream, { vhost, record });
    return vhost;
  }
}
