import { SeededRandom } from '../../../src/base/random.js';
import { Leadership } from '../../../src/broker/core/leadership/leadership.js';
import type { ShardContext } from '../../../src/broker/topics/context.js';
import type { Streams } from '../../../src/broker/topics/streams/ports.js';
import type { KafkaContext } from '../../../src/protocols/kafka/route.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig } from '../../journal/log/rig.js';

const WEEK_MS = 7 * 86_400_000;

/** What coordinators use of a shard: a journal whose commits end when the test says so, a clock, and nothing that is connected. */
export class ShardRig {
  readonly journal: JournalRig;
  readonly context: ShardContext;
  readonly kafka: KafkaContext;
  readonly limits = { offsetsRetentionMs: WEEK_MS };
  readonly settings = { transactionalIdExpirationMs: WEEK_MS };

  /** @param disk of the life before. */
  constructor(disk: MemoryDisk = new MemoryDisk(), nowMs: number | null = null) {
    this.journal = new JournalRig({ store: openMemoryStore(disk) });
    const { clock, journal } = this.journal;
    if (nowMs !== null) clock.setEpoch(nowMs);
    const leadership = new Leadership(journal.groups);
    const context = {
      journal,
      clock,
      nowMs: clock.nowMs(),
      random: new SeededRandom(1),
      leadership,
      limits: this.limits,
      peers: { serve: () => {} },
      tenants: { facts: new Map() },
      coordinators: { guestGroups: null },
    };
    this.context = context as unknown as ShardContext; // As far as it goes.
    journal.onCommitted = () => leadership.onCommitted();
    journal.onReopened = (logs) => leadership.reopen(logs);
    this.journal.endTurn = () => leadership.endTurn();
    const topics = { all: () => [], find: () => null, findById: () => null } as unknown as Streams;
    this.kafka = { broker: this.context, topics, node: { settings: this.settings } } as unknown as KafkaContext;
  }

  pass(ms: number): number {
    this.journal.clock.advance(ms);
    this.context.nowMs = this.journal.clock.nowMs();
    return this.context.nowMs;
  }
}
