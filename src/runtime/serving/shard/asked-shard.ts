import { isOfTheDisk } from '../../../broker/streams/committed-reader.js';
import { replyOf } from '../../../protocols/amqp/operator/replies.js';
import { isNotLoaded } from '../../../storage/ports.js';
import { amqpSiteOf } from './amqp-operator.js';
import type { ShardAnswer } from './orders.js';
import type { ShardParts } from './parts.js';
import { findQuery } from './queries.js';
import type { AskedShard, ShardQuestion } from './questions.js';
import type { Turns } from './turns.js';

/** A question that reads evicted records is tried again for this long. Main waits 5 s for an answer. */
const REMOTE_WAIT_MS = 4000;

/** Runs a query on this shard. An error of the disk becomes a fault; any other error is a bug, and rejects the promise. */
export async function answerAsShard(parts: ShardParts, turns: Turns, question: ShardQuestion): Promise<ShardAnswer> {
  const query = findQuery(question);
  if (query === null) return { fault: 'its node runs a version that does not know this request' };
  const { journal, engine, amqp, links, clock, directory } = parts;
  const { context, reader, replayLogs } = engine;
  const inTurn = (work: () => void): void => turns.run(work);
  const run = (): unknown => {
    if (question.kind === 'mqtt') return new Promise((resolve) => inTurn(() => resolve(query.run(context))));
    if (question.kind !== 'amqp')
      return query.run({
        shard: links.self,
        shardCount: links.shardCount,
        journal,
        context,
        reader,
        replayLogs,
        directory,
        inTurn,
      } satisfies AskedShard);
    const text = amqp.whyUnavailable();
    const site = amqpSiteOf(parts, turns);
    return text === null ? replyOf(site, query.needsTopology, () => query.run(site)) : { refusal: 'NOT_IMPLEMENTED', text };
  };
  const untilMs = clock.monotonicMs() + REMOTE_WAIT_MS;
  for (;;) {
    try {
      return { fault: null, body: await run() };
    } catch (error) {
      if (!isOfTheDisk(error)) throw error;
      if (!isNotLoaded(error) || clock.monotonicMs() >= untilMs) return { fault: error.message };
    }
    await new Promise<void>((resolve) => journal.whenReadable(resolve));
  }
}
