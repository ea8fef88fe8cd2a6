import { assert } from '../../../base/assert.js';
import { tenantOf } from '../../../base/tenant-names.js';
import type { StoredMessage } from '../../core/model.js';

export interface Usage {
  messages: number;
  bytes: number;
}

/** The usage of one shard's retained message stores, in total and for each tenant. */
export class RetainedUsage {
  readonly total: Usage = { messages: 0, bytes: 0 };
  readonly #byTenant = new Map<string, Usage>();

  of(tenant: string): Readonly<Usage> {
    return this.#byTenant.get(tenant) ?? { messages: 0, bytes: 0 };
  }

  count({ topic, frame }: StoredMessage, sign: 1 | -1): void {
    const tenant = tenantOf(topic);
    const usage = this.#byTenant.get(tenant) ?? { messages: 0, bytes: 0 };
    for (const each of [this.total, usage]) {
      each.messages += sign;
      each.bytes += frame.length * sign;
    }
    if (usage.messages === 0) this.#byTenant.delete(tenant);
    else this.#byTenant.set(tenant, usage);
  }

  /** Notes that a topic's message was replaced by one that is `bytes` longer. */
  grow(topic: string, bytes: number): void {
    const usage = this.#byTenant.get(tenantOf(topic));
    assert(usage !== undefined, 'a message that is replaced was counted');
    usage.bytes += bytes;
    this.total.bytes += bytes;
  }
}
