import type { ConfigChange, StreamTopic } from '../../../broker/topics/streams/ports.js';
import type { Vhost } from '../access/ports.js';
import type { QueueEntry } from '../topology/ports.js';
import type { CrossingParts } from './parts.js';
import type { Principals } from './principals.js';
import { retentionOf, streamNameOf } from './stream-queues.js';

const PAUSE_MS = 1000;
const KEYS = ['max-age', 'max-length-bytes'] as const;

/**
 * Gives stream queues the retention of their policies. The leader of a stream's first partition does it, with the rights of whoever
 * declared the queue. A limit that no policy has ever set is left alone, because an operator may have chosen it.
 */
export class StreamPolicies {
  readonly #parts: CrossingParts;
  readonly #principals: Principals;
  /** The settings that policies have set, by vhost and storage name of the queue. */
  #applied = new Map<number, Map<string, ReadonlySet<string>>>();
  #version = -1;
  #lookedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: CrossingParts, principals: Principals) {
    this.#parts = parts;
    this.#principals = principals;
  }

  onTick(): void {
    const { topology, vhosts, clock } = this.#parts;
    if (!topology.isReady || topology.version === this.#version || clock.monotonicMs() < this.#lookedAtMs + PAUSE_MS) return;
    this.#version = topology.version;
    this.#lookedAtMs = clock.monotonicMs();
    const before = this.#applied;
    this.#applied = new Map();
    for (const vhost of vhosts.all()) {
      const view = topology.view(vhost.id);
      const known = before.get(vhost.id);
      if (known === undefined && ![...view.policies()].some(({ definition }) => KEYS.some((key) => key in definition))) continue;
      const applied = new Map<string, ReadonlySet<string>>();
      for (const queue of view.queues()) {
        const names = queue.type === 'stream' ? this.#apply(vhost, queue, known?.get(queue.storage)) : null;
        if (names !== null && names.size > 0) applied.set(queue.storage, names);
      }
      if (applied.size > 0) this.#applied.set(vhost.id, applied);
    }
  }

  /** @returns the settings that a policy decides now, or that have yet to be restored. */
  #apply({ tenant }: Vhost, queue: QueueEntry, before: ReadonlySet<string> | undefined): ReadonlySet<string> {
    const { streams, records, log } = this.#parts;
    const policy = queue.effectivePolicy ?? {};
    const wanted = retentionOf(queue.arguments, policy);
    const decided = new Set(wanted.filter((_, at) => KEYS[at] in policy).map(({ name }) => name));
    const stream = streams.find(tenant, streamNameOf(records, queue.name));
    if (stream === null) {
      if (decided.size > 0) this.#version = -1; // The stream is created after its entry.
      return decided;
    }
    const configs = wanted.filter((change) => (decided.has(change.name) || before?.has(change.name) === true) && differs(stream, change));
    const first = streams.logOf(tenant, stream, 0);
    if (configs.length > 0 && first !== null && streams.partitionsOf(first) !== 'not-leader') {
      const refuse = (why: string): void =>
        log.warn('amqp.policy-refused', `a policy does not apply to a stream: ${why}`, { tenant, stream: stream.name });
      const change = { kind: 'configure', name: stream.name, topicId: stream.topicId, configs, replacesAll: false } as const;
      if (this.#principals.grantsOf(queue.declaredBy)?.may('configure-stream', stream.name) === false)
        refuse('the user who declared the queue may not configure it');
      else
        streams.change({ tenant, by: `amqp policy ${queue.policy ?? queue.operatorPolicy ?? 'removed'}`, changes: [change] }, ([fault]) => {
          if (fault?.kind === 'unavailable') this.#version = -1;
          else if (fault !== null) refuse(fault.message);
        });
    }
    return new Set([...decided, ...configs.map(({ name }) => name)]);
  }
}

function differs({ topicConfigs }: StreamTopic, { name, value }: ConfigChange): boolean {
  return topicConfigs.find((config) => config.name === name)?.value !== value;
}
