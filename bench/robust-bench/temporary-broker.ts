import { BrokerUnderTest } from './broker-under-test.js';
import type { Scheme } from './fleet-loads.js';
import type { Target } from './load-plan.js';

/** Starts a RobustMQ with default settings for one load, and stops it afterwards. All clients use the listener of the scheme. */
export async function withTemporaryBroker<Result>(
  shards: number,
  scheme: Scheme,
  signal: AbortSignal,
  use: (target: Target, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  // The default action of SIGTERM would leave the broker running.
  const terminated = new AbortController();
  const onTerminate = (): void => terminated.abort(new Error('terminated'));
  process.once('SIGTERM', onTerminate);
  let broker: BrokerUnderTest | null = null;
  let result: Result;
  try {
    broker = await BrokerUnderTest.startIsolated(shards);
    const target = scheme === 'mqtt' ? broker.target : await broker.targetOver(scheme);
    result = await use({ ...target, subscribersTo: null, isTemporary: true }, AbortSignal.any([signal, terminated.signal]));
  } finally {
    await broker?.stop();
    process.off('SIGTERM', onTerminate);
  }
  terminated.signal.throwIfAborted();
  return result;
}
