import { isClusterFront } from '../../base/shard-numbers.js';
import type { ShardCore } from '../core/shard-core.js';
import type { ConsumerRegistry, FrontConsumer } from './front-consumer.js';
import { DELIVER, DETACH, FIND_CONSUMERS } from './requests.js';

/** The consumers of one shard. It passes them the requests of their leaders, and attaches them to new leaders. */
export class FrontConsumers implements ConsumerRegistry {
  readonly attached: Map<number, FrontConsumer> = new Map();
  readonly resumableIds: Set<number> = new Set();
  readonly #context: ShardCore;

  constructor(context: ShardCore) {
    const { peers } = context;
    const { attached, resumableIds } = this;
    this.#context = context;
    peers.serveFront(DELIVER, ({ attachment, packed, isUncommitted }, answer) => {
      const consumer = attached.get(attachment);
      if (consumer === undefined) answer(true);
      else consumer.onDeliveries(packed, isUncommitted !== true, answer);
      context.buffers.release(packed);
    });
    peers.serveFront(DETACH, ({ attachment, why }) => {
      if (why === 'lead-ended') attached.get(attachment)?.attach();
      else attached.get(attachment)?.onEnded(why);
    });
    peers.serveFront(FIND_CONSUMERS, (ids, answer) => answer(ids.map((id) => resumableIds.has(id))));
    peers.onNewLeader({
      after: (groups) => {
        for (const consumer of [...attached.values()]) if (groups.includes(consumer.group)) consumer.attach();
      },
    });
  }

  /** Whether a closed consumer waits for a leader to commit its last settlements and to release its messages. */
  get isClosing(): boolean {
    for (const { isClosing, group } of this.attached.values()) if (isClosing && !this.#context.peers.isDown(group)) return true;
    return false;
  }

  mayResume(): boolean {
    return isClusterFront(this.#context.peers.self);
  }
}
