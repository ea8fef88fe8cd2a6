export interface Usage {
  messages: number;
  bytes: number;
}

/** The other shards that are held to the same limits. A tenant of null stands for all tenants together. */
export interface OtherShards {
  /** Tells them the usage of this shard. */
  report(tenant: string | null, usage: Usage): void;
  messagesOf(tenant: string | null): number;
  bytesOf(tenant: string | null): number;
}

const NONE: Readonly<Usage> = { messages: 0, bytes: 0 };

/** The retained messages of one store or of one shard, counted in total and for each tenant. */
export class RetainedUsage {
  readonly total: Usage = { messages: 0, bytes: 0 };
  readonly #byTenant = new Map<string, Usage>();
  readonly #whole: RetainedUsage | null;
  #others: OtherShards | null;

  /** @param whole the usage that this one is a part of. It gets all changes too. */
  constructor(whole: RetainedUsage | null = null, others: OtherShards | null = null) {
    this.#whole = whole;
    this.#others = others;
  }

  countWith(others: OtherShards): void {
    this.#others = others;
    others.report(null, this.total);
    for (const [tenant, usage] of this.#byTenant) others.report(tenant, usage);
  }

  of(tenant: string): Readonly<Usage> {
    return this.#byTenant.get(tenant) ?? NONE;
  }

  /** The messages that count towards the limit of a tenant, or towards that of the node if the tenant is null. */
  countedMessages(tenant: string | null): number {
    return (tenant === null ? this.total : this.of(tenant)).messages + (this.#others?.messagesOf(tenant) ?? 0);
  }

  countedBytes(tenant: string | null): number {
    return (tenant === null ? this.total : this.of(tenant)).bytes + (this.#others?.bytesOf(tenant) ?? 0);
  }

  /** Both numbers may be negative. */
  add(tenant: string, messages: number, bytes: number): void {
    let usage = this.#byTenant.get(tenant);
    if (usage === undefined) {
      usage = { messages: 0, bytes: 0 };
      this.#byTenant.set(tenant, usage);
    }
    usage.messages += messages;
    usage.bytes += bytes;
    this.total.messages += messages;
    this.total.bytes += bytes;
    if (usage.messages === 0) this.#byTenant.delete(tenant);
    this.#whole?.add(tenant, messages, bytes);
    this.#others?.report(null, this.total);
    this.#others?.report(tenant, usage);
  }

  clearTenant(tenant: string): void {
    const { messages, bytes } = this.of(tenant);
    this.add(tenant, -messages, -bytes);
  }

  clear(): void {
    for (const tenant of this.#byTenant.keys()) this.clearTenant(tenant);
  }
}
