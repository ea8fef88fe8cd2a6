import type { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { measureKafka } from '../../robust-bench/kafka/run-kafka.js';
import { faultsOf } from '../../robust-bench/load-outcome.js';
import { type LoadPlan, planOfScenario } from '../../robust-bench/load-plan.js';
import { runLoad } from '../../robust-bench/run-load.js';

export interface GrowthLoad {
  readonly name: string;
  /** Runs until `durationMs` have passed. @returns what went wrong, such as lost messages. */
  run(broker: BrokerUnderTest, durationMs: number): Promise<readonly string[]>;
}

const { signal } = new AbortController();

function pairs(name: string, count: number, changes: Partial<LoadPlan>): GrowthLoad {
  return {
    name,
    run: async ({ target }, durationMs) => {
      const plan = planOfScenario('p2p', { publishers: count, subscribers: count, topics: count, warmupMs: 0, durationMs, ...changes });
      return faultsOf(await runLoad(plan, target, () => undefined, signal), plan);
    },
  };
}

function kafka(name: string, producers: number, batch: number): GrowthLoad {
  return {
    name,
    run: async ({ target: { host }, kafkaPort: port }, durationMs) => {
      const clients = { producers, consumers: 4, partitions: 16, window: 5 };
      const records = { topic: '', size: 128, batch, acks: -1, rate: 0 } as const;
      const plan = { host, port, ...clients, ...records, warmupMs: 0, durationMs, drainMsMax: 30_000, pid: 0 };
      return (await measureKafka(plan, { live: null }, signal)).faults;
    },
  };
}

/** All have payloads of 128 bytes. The number in a name is that of messages in flight for each publisher, or of records in a request. */
export const GROWTH_LOADS: readonly GrowthLoad[] = [
  pairs('pairs-20', 50, { qos: 1, window: 20 }),
  pairs('pairs-300', 50, { qos: 1, window: 300 }),
  pairs('pairs-1', 1000, { qos: 1, window: 1 }),
  pairs('pairs-qos0', 50, { qos: 0 }),
  kafka('kafka-1', 50, 1),
  kafka('kafka-100', 16, 100),
];
