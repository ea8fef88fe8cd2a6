import type { StreamIntake } from '../../../base/stream-intake.js';
import { BatchView } from '../../../journal/batch/batch-view.js';
import type { StreamId } from '../../../journal/ports.js';
import type { ShardContext } from '../../topics/context.js';
import { callerIn, type GateRequest } from '../../topics/gate/ports.js';
import { intakeOn } from '../../topics/intake/ports.js';
import { APPENDED } from '../../topics/publish/appended.js';
import type { BatchRequest, StoredBatch } from '../../topics/publish/ports.js';
import { publishBatch } from '../../topics/publish/publish-batch.js';
import { groupsOf } from '../list-consumer-groups.js';

/** A batch that an operator produces. Main has built it and checked it against the settings of the stream. */
export interface ProducedBatch extends Omit<BatchRequest, 'target'> {
  readonly name: string;
  /** Keeps the batch away from a newer stream of the same name. */
  readonly stream: StreamId;
  readonly partition: number;
  /** Nodes of 0.11 check the rates only if it is set. */
  readonly takesRates: true;
}

/** Stores the batch as if a Kafka producer had sent it, and answers when it is durable. Null: the stream was deleted. */
function produceBatch(
  context: ShardContext,
  { name, stream, partition, takesRates: _, ...batch }: ProducedBatch,
): Promise<StoredBatch> | 'over-rate' | null {
  const { topics } = groupsOf(context);
  const topic = topics.find(batch.tenant, name);
  const target = topic === null ? null : topics.logOf(batch.tenant, topic, partition);
  if (target === null || target.stream !== stream) return null;
  const fault = target.intake === undefined ? null : faultOfRecord(context, target.intake, batch.bytes);
  if (fault !== null) return Promise.resolve({ outcome: APPENDED.failed, baseOffset: -1, fault });
  const request: GateRequest = {
    entry: 'operator',
    caller: callerIn(batch.tenant),
    direction: 'in',
    messages: 1,
    bytes: batch.bytes.length,
  };
  if (context.gate.admit(request) !== null) return 'over-rate';
  return new Promise((resolve) => publishBatch(context, { ...batch, target }, resolve));
}

/** The batch has one record. An operator is told of an invalid one, so it is not diverted. */
function faultOfRecord(context: ShardContext, intake: StreamIntake, bytes: Uint8Array): string | null {
  const view = new BatchView();
  view.reset(bytes, 0, bytes.length);
  if (!view.next() || view.valueLength < 0) return null;
  const fault = intakeOn(context).faultOf(intake, view.recordsBytes.subarray(view.valueOffset, view.valueOffset + view.valueLength));
  if (fault !== null) intakeOn(context).countRefused(1);
  return fault;
}

export const PRODUCE_QUERIES = [{ name: 'produce', on: 'all', run: produceBatch }] as const;
