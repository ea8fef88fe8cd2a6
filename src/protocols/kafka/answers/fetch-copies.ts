import type { FrontKind } from '../../../broker/core/peers/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { decodePlaces, lengthOfBatches } from '../../../wire/batch-places.js';
import type { ZONE_FETCH_PART } from '../messages/shards.js';
import type { KafkaContext } from '../route.js';
import type { ResponseOf } from '../wire/api.js';

/*
  A Fetch from a follower (KIP-392). Followers have no journal, so the leader still decides what the consumer gets:

    consumer --Fetch--> front --------ZoneFetchPart-------> leader, in another zone: rights, waiting, watermarks, aborted transactions
                              <---places of the batches----
                              --read-copy--> the thread with this node's copy of the lane
             <-records--      <---batches---
*/

type Part = ResponseOf<typeof ZONE_FETCH_PART>;
type Answer = Part['responses'][number]['partitions'][number];

/** The request has the encoded places of batches of one lane. It never leaves its node. */
const READ_COPY: FrontKind<Uint8Array, Uint8Array | null> = { name: 'kafka-read-copy' };

export function serveCopyReads({ broker, node: { zoneReads } }: KafkaContext): void {
  if (zoneReads === undefined) return;
  broker.peers.serveFront(READ_COPY, (places, answer) => {
    void zoneReads.read(decodePlaces(places)).then((batches) => broker.later(() => answer(batches)));
  });
}

/** Replaces the places in a response with their batches. @param done gets null if the leaders must send the records after all. */
export function readPlaces({ broker, node }: KafkaContext, response: Part, done: (response: Part | null) => void): void {
  const { peers, counts } = broker;
  const placed = response.responses.flatMap(({ partitions }) =>
    partitions.flatMap((answer) => {
      const { places: encoded } = answer;
      if (!(encoded instanceof Uint8Array)) return [];
      const places = decodePlaces(encoded);
      return places.length === 0 ? [] : [{ answer, encoded, group: places[0].group, length: lengthOfBatches(places) }];
    }),
  );
  const lanes = peers.byLeader(placed, ({ group }) => group);
  const filled = new Map<Answer, Answer>();
  const finish = (): void => {
    if (filled.size < placed.length) {
      counts[COUNT.kafkaFollowerFallbacks] += 1;
      done(null);
      return;
    }
    for (const { length } of placed) counts[COUNT.kafkaFollowerBytes] += length;
    const responses = response.responses.map((topic) => ({ ...topic, partitions: topic.partitions.map((one) => filled.get(one) ?? one) }));
    done({ ...response, responses });
  };
  let open = lanes.length;
  if (open === 0) done(response);
  for (const partitions of lanes) {
    const onBatches = (batches: Uint8Array | null): void => {
      let from = 0;
      for (const { answer, length } of partitions) {
        if (batches !== null) filled.set(answer, { ...answer, records: batches.subarray(from, from + length) });
        from += length;
      }
      open -= 1;
      if (open === 0) finish();
    };
    const front = node.zoneReads?.frontOf(partitions[0].group) ?? null;
    if (front === null) onBatches(null);
    else
      peers.askFront<Uint8Array, Uint8Array | null>(READ_COPY, front, Buffer.concat(partitions.map(({ encoded }) => encoded)), onBatches);
  }
}
