import { tickOf } from '../flow/meter.js';
import { NO_ROW, type NodeQuotas, type TenantLimits } from '../quotas/ports.js';
import type { RewriteRules } from '../rewrite/rewrite-rules.js';
import type { RouteCache } from '../routes/route-cache.js';

/** The number of a tenant that has no log yet: nothing of it crosses to another shard. */
export const NO_NUMBER = 0;

/*
  What one tenant's topics go by on this shard. The transport numbers topics by their bytes, whoever says them; the routes by those numbers are
  kept for each tenant apart, so that a publish finds its route without looking at names.
*/
export interface Tenant<S> {
  readonly name: string;
  /** By which shards name it to each other: the number of its catch-all stream, the same everywhere and never used again. */
  number: number;
  /** By the topic numbers of this shard's transport. */
  readonly routes: RouteCache<S>;
  /** What becomes of topics that its clients publish to; null: nothing. */
  rewrites: RewriteRules | null;
  /** Null: nothing of the tenant is limited. */
  limits: TenantLimits | null;
  /** By which its connections, sessions and subscriptions are counted; NO_ROW while nothing is limited. */
  quotaRow: number;
  /** What this shard has counted of its storage to the row. */
  storageKiB: number;
  /** It stores as much as it may, or more: see flow/storage.ts. */
  isStorageFull: boolean;
}

/** A tenant as the catalogue has it. */
export interface TenantFacts {
  readonly number: number;
  readonly limits: TenantLimits | null;
}

/** The tenants that there are, and those of them that this shard has met. */
export class Tenants<S> {
  /** Counts what this shard has of a tenant to its row, that is new, or from it, before it is given up. Set once by the engine. */
  recount: (tenant: Tenant<S>, sign: 1 | -1) => void = () => {};
  readonly #quotas: NodeQuotas;
  readonly #makeRoutes: (tenant: string) => RouteCache<S>;
  readonly #nowMs: () => number;
  readonly #met: Map<string, Tenant<S>> = new Map();
  readonly #byNumber: Map<number, Tenant<S>> = new Map();
  #facts: ReadonlyMap<string, TenantFacts> = new Map();
  #rewrites: ReadonlyMap<string, RewriteRules> = new Map();

  constructor(quotas: NodeQuotas, makeRoutes: (tenant: string) => RouteCache<S>, nowMs: () => number) {
    this.#quotas = quotas;
    this.#makeRoutes = makeRoutes;
    this.#nowMs = nowMs;
  }

  /** By name. */
  get facts(): ReadonlyMap<string, TenantFacts> {
    return this.#facts;
  }

  all(): Iterable<Tenant<S>> {
    return this.#met.values();
  }

  of(name: string): Tenant<S> {
    const known = this.#met.get(name);
    if (known !== undefined) return known;
    const tenant = {
      name,
      number: NO_NUMBER,
      routes: this.#makeRoutes(name),
      rewrites: this.#publishRewritesOf(name),
      limits: null,
      quotaRow: NO_ROW,
      storageKiB: 0,
      isStorageFull: false,
    };
    this.#met.set(name, tenant);
    this.#learn(tenant);
    return tenant;
  }

  /** Null: this shard has not heard of the tenant yet, or not any more. */
  ofNumber(number: number): Tenant<S> | null {
    const known = this.#byNumber.get(number);
    if (known !== undefined) return known;
    for (const [tenant, facts] of this.#facts) if (facts.number === number) return this.of(tenant);
    return null;
  }

  update(tenants: ReadonlyMap<string, TenantFacts>): void {
    this.#facts = tenants;
    this.#byNumber.clear();
    for (const tenant of this.#met.values()) this.#learn(tenant);
  }

  /** The rules of topic rewrite as they are now. Tenants that have none are not among them. */
  updateRewrites(rewrites: ReadonlyMap<string, RewriteRules>): void {
    this.#rewrites = rewrites;
    for (const tenant of this.#met.values()) tenant.rewrites = this.#publishRewritesOf(tenant.name);
  }

  rewritesOf(tenant: string): RewriteRules | null {
    return this.#rewrites.get(tenant) ?? null;
  }

  #publishRewritesOf(tenant: string): RewriteRules | null {
    const rules = this.rewritesOf(tenant);
    return rules?.hasPublish ? rules : null;
  }

  #learn(tenant: Tenant<S>): void {
    const facts = this.#facts.get(tenant.name);
    tenant.number = facts?.number ?? NO_NUMBER;
    tenant.limits = facts?.limits ?? null;
    if ((tenant.limits?.storageBytes ?? 0) === 0) tenant.isStorageFull = false;
    if (tenant.number !== NO_NUMBER) this.#byNumber.set(tenant.number, tenant);
    const { rows } = this.#quotas;
    if (tenant.limits === null) {
      if (tenant.quotaRow === NO_ROW) return;
      this.recount(tenant, -1);
      rows.release(tenant.quotaRow);
      tenant.quotaRow = NO_ROW;
    } else if (tenant.quotaRow === NO_ROW) {
      tenant.quotaRow = rows.hold(`tenant ${tenant.name}`, tenant.limits.rates, tickOf(this.#nowMs()));
      if (tenant.quotaRow !== NO_ROW) this.recount(tenant, 1);
    } else rows.setRates(tenant.quotaRow, tenant.limits.rates);
  }
}
