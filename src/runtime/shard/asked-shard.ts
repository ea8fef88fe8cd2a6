import { isNotLoaded } from '../../storage/ports.js';
import { type AskedShard, answerOf, faultOf } from './answers.js';
import type { ShardAnswer } from './orders.js';
import type { ShardParts } from './parts.js';
import type { ShardQuestion } from './questions.js';
import type { Turns } from './turns.js';

/** A question that reads evicted records is tried again for this long. Main waits 5 s for an answer. */
const REMOTE_WAIT_MS = 4000;

/** Answers a question of an operator. It rejects with what goes wrong by a bug. */
export async function answerAsShard(parts: ShardParts, turns: Turns, question: ShardQuestion): Promise<ShardAnswer> {
  const { journal, engine, links, clock } = parts;
  const asked: AskedShard = {
    shard: links.self,
    shardCount: links.shardCount,
    journal,
    engine,
    inTurn: (run: () => void) => turns.run(run),
    answerAmqp: async (name, ask) => await (await import('./amqp-operator.js')).answerAmqp(parts, turns, name, ask),
  };
  const untilMs = clock.monotonicMs() + REMOTE_WAIT_MS;
  for (;;) {
    try {
      return { fault: null, body: await answerOf(asked, question) };
    } catch (error) {
      if (!isNotLoaded(error) || clock.monotonicMs() >= untilMs) return { fault: faultOf(error) };
    }
    await new Promise<void>((resolve) => journal.whenReadable(resolve));
  }
}
