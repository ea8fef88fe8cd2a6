import type { ShardContext } from '../../broker/topics/context.js';
import { meterBatches } from '../../broker/topics/flow/batch-rates.js';
import type { KafkaConnection } from './connection.js';
import type { FetchRoom } from './fetch-room.js';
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

/**
 * Caps a Fetch at one second of the client's quota, since a client that hears nothing for longer takes the broker for dead, and at a share of the
 * room that is left for output.
 */
export function boundRequest(
  { transport }: ShardContext,
  { meter }: KafkaConnection,
  room: FetchRoom,
  key: number,
  request: object,
): object {
  if (key !== FETCH.definition.key) return request;
  const bytesMax = Math.floor(Math.min(meter?.outputBytesMax ?? Number.POSITIVE_INFINITY, room.bytesMax(transport.outputRoom())));
  return (request as RequestOf<typeof FETCH>).maxBytes <= bytesMax ? request : { ...request, maxBytes: bytesMax };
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
