export interface Usage {
  messages: number;
  bytes: number;
}

const NONE: Readonly<Usage> = { messages: 0, bytes: 0 };

/** The retained messages of one store or of one shard, counted in total and for each tenant. */
export class RetainedUsage {
  readonly total: Usage = { messages: 0, bytes: 0 };
  readonly #byTenant = new Map<string, Usage>();
  readonly #whole: RetainedUsage | null;

  /** @param whole the usage that this one is a part of. It gets all changes too. */
  constructor(whole: RetainedUsage | null = null) {
    this.#whole = whole;
  }

  of(tenant: string): Readonly<Usage> {
    return this.#byTenant.get(tenant) ?? NONE;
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
  }

  clearTenant(tenant: string): void {
    const { messages, bytes } = this.of(tenant);
    this.add(tenant, -messages, -bytes);
  }

  clear(): void {
    for (const tenant of this.#byTenant.keys()) this.clearTenant(tenant);
  }
}
