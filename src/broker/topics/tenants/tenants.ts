import type { Features } from '../../../base/features.js';
import { DEFAULT_TENANT, routingName } from '../../../base/tenant-names.js';
import { tickOf } from '../flow/meter.js';
import { TopicTraffic } from '../observe/topic-traffic.js';
import { NO_ROW, type NodeQuotas, type TenantLimits } from '../quotas/ports.js';
import type { RewriteRules } from '../rewrite/rewrite-rules.js';

/** The number of a tenant that has no log yet: nothing of it crosses to another shard. */
export const NO_NUMBER = 0;

/** The state of one tenant on this shard. */
export interface Tenant {
  readonly name: string;
  /** By which shards name it to each other: the number of its catch-all stream, the same everywhere and never used again. */
  number: number;
  /** The bytes that turn a topic into its routing name (base/tenant-names.ts), and those for a topic that begins with `$`. */
  readonly prefix: Uint8Array;
  readonly dollarPrefix: Uint8Array;
  readonly traffic: TopicTraffic;
  /** What becomes of topics that its clients publish to; null: nothing. */
  rewrites: RewriteRules | null;
  /** Null: nothing of the tenant is limited. */
  limits: TenantLimits | null;
  /** By which its connections, sessions and subscriptions are counted; NO_ROW while nothing is limited. */
  quotaRow: number;
  /** The number of its sessions on this shard, including those that sleep, and of their subscriptions. */
  sessions: number;
  subscriptions: number;
  /** What this shard has counted of its storage to the row. */
  storageKiB: number;
  /** What all shards or lanes store together, while it has a storage quota. */
  allStorageKiB: number;
  /** It stores as much as it may, or more: see gate/storage.ts. */
  isStorageFull: boolean;
}

/** A tenant as the catalogue has it. */
export interface TenantFacts {
  readonly number: number;
  /** Present if deleted tenants have had this name: the number of the first one. */
  readonly firstNumber?: number;
  readonly limits: TenantLimits | null;
}

export interface TenantsParts {
  readonly quotas: NodeQuotas;
  readonly topicGenerations: Int32Array;
  readonly features: Features;
  readonly isStreamDeleted: (stream: number) => boolean;
  readonly nowMs: () => number;
}

/** The tenants that there are, and those of them that this shard has met. */
export class Tenants {
  /** Counts what this shard has of a tenant to its row, that is new, or from it, before it is given up. Set once by the engine. */
  recount: (tenant: Tenant, sign: 1 | -1) => void = () => {};
  readonly #parts: TenantsParts;
  readonly #met: Map<string, Tenant> = new Map();
  readonly #byNumber: Map<number, Tenant> = new Map();
  #facts: ReadonlyMap<string, TenantFacts> = new Map();
  #rewrites: ReadonlyMap<string, RewriteRules> = new Map();

  constructor(parts: TenantsParts) {
    this.#parts = parts;
  }

  /** By name. */
  get facts(): ReadonlyMap<string, TenantFacts> {
    return this.#facts;
  }

  /**
   * The number that goes with the tenant's state, so that a later tenant of that name does not get it. State with NO_NUMBER belongs to the
   * first tenant of its name. The default tenant is never deleted, so it stores none.
   */
  numberToStore(name: string): number {
    const facts = name === DEFAULT_TENANT ? undefined : this.#facts.get(name);
    if (facts === undefined) return NO_NUMBER;
    return facts.firstNumber !== undefined || this.#parts.features.has('tenant-numbers') ? facts.number : NO_NUMBER;
  }

  /** Whether state with this name and number belongs to a tenant that exists. */
  owns(name: string, stored: number = NO_NUMBER): boolean {
    if (name === DEFAULT_TENANT) return true;
    const facts = this.#facts.get(name);
    return facts !== undefined && (stored === NO_NUMBER ? facts.firstNumber === undefined : stored === facts.number);
  }

  /** Like `!owns`, but false for a tenant that is newer than this shard's copy of the catalogue. */
  wasDeleted(name: string, stored: number = NO_NUMBER): boolean {
    return stored === NO_NUMBER ? !this.owns(name) : this.#parts.isStreamDeleted(stored);
  }

  all(): Iterable<Tenant> {
    return this.#met.values();
  }

  of(name: string): Tenant {
    const known = this.#met.get(name);
    if (known !== undefined) return known;
    const tenant = {
      name,
      number: NO_NUMBER,
      prefix: new TextEncoder().encode(routingName(name, '')),
      dollarPrefix: new TextEncoder().encode(routingName(name, '$').slice(0, -1)),
      traffic: new TopicTraffic(this.#parts.topicGenerations),
      rewrites: this.#publishRewritesOf(name),
      limits: null,
      quotaRow: NO_ROW,
      sessions: 0,
      subscriptions: 0,
      storageKiB: 0,
      allStorageKiB: 0,
      isStorageFull: false,
    };
    this.#met.set(name, tenant);
    this.#learn(tenant);
    return tenant;
  }

  /** Looks up the quota row of a tenant without holding it, as `of` would. NO_ROW if no shard holds it. */
  findQuotaRow(name: string): number {
    return this.#parts.quotas.rows.find(`tenant ${name}`);
  }

  /** Null: this shard has not heard of the tenant yet, or not any more. */
  ofNumber(number: number): Tenant | null {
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

  #learn(tenant: Tenant): void {
    const facts = this.#facts.get(tenant.name);
    tenant.number = facts?.number ?? NO_NUMBER;
    tenant.limits = facts?.limits ?? null;
    if ((tenant.limits?.storageBytes ?? 0) === 0) tenant.isStorageFull = false;
    if (tenant.number !== NO_NUMBER) this.#byNumber.set(tenant.number, tenant);
    const { rows } = this.#parts.quotas;
    if (tenant.limits === null) {
      if (tenant.quotaRow === NO_ROW) return;
      this.recount(tenant, -1);
      rows.release(tenant.quotaRow);
      tenant.quotaRow = NO_ROW;
    } else if (tenant.quotaRow === NO_ROW) {
      tenant.quotaRow = rows.hold(`tenant ${tenant.name}`, tenant.limits.rates, tickOf(this.#parts.nowMs()));
      if (tenant.quotaRow !== NO_ROW) this.recount(tenant, 1);
    } else rows.setRates(tenant.quotaRow, tenant.limits.rates);
  }
}
