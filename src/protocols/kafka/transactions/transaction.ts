import { pack, unpack } from 'msgpackr';

/*
  What is known of a transactional id, durable before anything follows from it:

    Empty, Complete... --partitions or a group are added--> Ongoing --EndTxn--> Prepare... --all have their markers--> Complete...
                                                              `--its time is over, or another producer has the id--> PrepareAbort

  Since format 9 the Prepare phases are in memory only: the entry that has the markers in its outbox stores the Complete phase.
*/
export type Phase = 'Empty' | 'Ongoing' | 'PrepareCommit' | 'PrepareAbort' | 'CompleteCommit' | 'CompleteAbort';

/** Of a topic, by name. */
export type TopicPartitions = readonly (readonly [topic: string, partitions: readonly number[]])[];

export interface Transaction {
  readonly producerId: number;
  readonly epoch: number;
  /** The epoch before: who asks with it for a new one did not hear the answer (KIP-360). -1: none. */
  readonly lastEpoch: number;
  /** The producer id that had `lastEpoch`, if its epochs have run out since. */
  readonly lastProducerId?: number | undefined;
  readonly timeoutMs: number;
  readonly phase: Phase;
  readonly topics: TopicPartitions;
  /** Consumer groups with offsets in it. */
  readonly groups: readonly string[];
  /** Milliseconds since the epoch. */
  readonly startedMs: number;
  readonly usedMs: number;
}

export const PHASES: readonly Phase[] = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort'];

export function storedTransaction(transaction: Transaction): Uint8Array {
  const { producerId, epoch, lastEpoch, timeoutMs, phase, topics, groups, startedMs, usedMs } = transaction;
  const row = [producerId, epoch, lastEpoch, timeoutMs, PHASES.indexOf(phase), topics, groups, startedMs, usedMs];
  return pack(transaction.lastProducerId === undefined ? row : [...row, transaction.lastProducerId]);
}

export function readTransaction(stored: Uint8Array): Transaction {
  const [producerId, epoch, lastEpoch, timeoutMs, phase, topics, groups, startedMs, usedMs, lastProducerId] = unpack(stored) as [
    ...[number, number, number, number, number],
    ...[TopicPartitions, string[], number, number, number?],
  ];
  return { producerId, epoch, lastEpoch, lastProducerId, timeoutMs, phase: PHASES[phase], topics, groups, startedMs, usedMs };
}

/** It is decided, and not everybody has been told. */
export function isEnding({ phase }: Transaction): boolean {
  return phase === 'PrepareCommit' || phase === 'PrepareAbort';
}

export function withPartitions(known: TopicPartitions, more: TopicPartitions): TopicPartitions {
  const all = new Map(known.map(([topic, partitions]) => [topic, new Set(partitions)]));
  for (const [topic, partitions] of more) all.set(topic, new Set([...(all.get(topic) ?? []), ...partitions]));
  return [...all].map(([topic, partitions]) => [topic, [...partitions]]);
}
