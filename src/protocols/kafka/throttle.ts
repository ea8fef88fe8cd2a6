import type { ShardContext } from '../../broker/context.js';
import { meterBatches } from '../../broker/flow/batch-rates.js';
import type { KafkaConnection } from './connection.js';
import { FETCH, PRODUCE } from './messages/records.js';
import type { RequestOf, ResponseOf } from './wire/api.js';
import type { Draft, Fields } from './wire/fields.js';

/*
  Clients that send or get more than they may are answered at once, hear for how long they are not read, and are not read for so long (KIP-219).
*/

/** What came counts when it comes: its bytes are not there any more when it is answered. @returns for how many milliseconds the client is not read. */
export function meterRequest(context: ShardContext, connection: KafkaConnection, key: number, request: object): number {
  if (key !== PRODUCE.definition.key || connection.meter === null) return 0;
  const { topicData } = request as RequestOf<typeof PRODUCE>; // It was read with this table.
  const records = topicData.flatMap(({ partitionData }) => partitionData.map((partition) => partition.records));
  return meterBatches(context, connection, 'in', records);
}

/** Nobody gets more at once than in a second: else a client would hear nothing for as long as all of it takes, and take the broker for dead. */
export function boundRequest({ meter }: KafkaConnection, key: number, request: object): object {
  if (key !== FETCH.definition.key || meter === null || !Number.isFinite(meter.outputBytesMax)) return request;
  const { maxBytes } = request as RequestOf<typeof FETCH>;
  return { ...request, maxBytes: Math.min(maxBytes, meter.outputBytesMax) };
}

/** @param waitMs of the request. @returns the response, with what the client is to know. */
export function meterResponse(
  context: ShardContext,
  connection: KafkaConnection,
  key: number,
  waitMs: number,
  response: Draft<Fields>,
): Draft<Fields> {
  if (connection.meter === null) return response;
  if (key === PRODUCE.definition.key) return waitMs === 0 ? response : { ...response, throttleTimeMs: waitMs };
  if (key !== FETCH.definition.key) return response;
  const { responses } = response as ResponseOf<typeof FETCH>;
  const records = responses.flatMap(({ partitions }) => partitions.flatMap((partition) => partition.records ?? []));
  return { ...response, throttleTimeMs: meterBatches(context, connection, 'out', records) };
}
