import { answerOf, faultOf } from './answers.js';
import type { ShardAnswer } from './orders.js';
import type { ShardParts } from './parts.js';
import type { ShardQuestion } from './questions.js';
import type { Turns } from './turns.js';

/** Answers a question of an operator. It rejects with what goes wrong by a bug. */
export async function answerAsShard({ journal, engine, links }: ShardParts, turns: Turns, question: ShardQuestion): Promise<ShardAnswer> {
  const asked = { shard: links.self, shardCount: links.shardCount, journal, engine, inTurn: (run: () => void) => turns.run(run) };
  try {
    return { fault: null, body: await answerOf(asked, question) };
  } catch (error) {
    return { fault: faultOf(error) };
  }
}
