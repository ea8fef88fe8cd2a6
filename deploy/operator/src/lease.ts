import { setTimeout as delay } from 'node:timers/promises';
import type { Kubernetes } from './kubernetes.js';
import { log, messageOf } from './log.js';

const NAME = 'robustmq-operator';

/** Leader election. Expiry is measured on the local clock from the last change that was seen, so the clocks of pods need not agree. */
export class Lease {
  readonly #kubernetes: Kubernetes;
  readonly #namespace: string;
  readonly #identity: string;
  readonly #durationMs: number;
  #seen: { readonly version?: string; readonly atMs: number } = { atMs: 0 };
  #heldUntilMs = 0;

  constructor(kubernetes: Kubernetes, namespace: string, identity: string, durationSeconds: number) {
    this.#kubernetes = kubernetes;
    this.#namespace = namespace;
    this.#identity = identity;
    this.#durationMs = durationSeconds * 1000;
  }

  /** It turns false a third of the duration before another instance may take over. */
  get isHeld(): boolean {
    return performance.now() < this.#heldUntilMs;
  }

  async acquire(): Promise<void> {
    while (!(await this.tryToHold())) await delay(this.#durationMs / 15);
  }

  /** Renews the lease, and resolves when it is lost. */
  async keep(): Promise<void> {
    while (this.isHeld) {
      await delay(this.#durationMs / 15);
      await Promise.race([this.tryToHold(), delay(Math.max(0, this.#heldUntilMs - performance.now()), false, { ref: false })]);
    }
  }

  async tryToHold(): Promise<boolean> {
    const startedMs = performance.now();
    const renewTime = new Date().toISOString().replace('Z', '000Z');
    const spec = { holderIdentity: this.#identity, leaseDurationSeconds: this.#durationMs / 1000, renewTime };
    try {
      const lease = await this.#kubernetes.get('Lease', this.#namespace, NAME);
      if (lease === null) await this.#kubernetes.create({ kind: 'Lease', metadata: { namespace: this.#namespace, name: NAME }, spec });
      else {
        const { resourceVersion } = lease.metadata;
        const { holderIdentity, leaseDurationSeconds = 0 } = lease.spec ?? {};
        if (resourceVersion !== this.#seen.version) this.#seen = { version: resourceVersion, atMs: performance.now() };
        if (holderIdentity && holderIdentity !== this.#identity && startedMs - this.#seen.atMs < leaseDurationSeconds * 1000) {
          this.#heldUntilMs = 0;
          return false;
        }
        await this.#kubernetes.patch(lease, { metadata: { resourceVersion }, spec });
      }
      this.#heldUntilMs = startedMs + (2 * this.#durationMs) / 3;
    } catch (error) {
      log('warn', 'lease.failed', messageOf(error));
    }
    return this.isHeld;
  }
}
