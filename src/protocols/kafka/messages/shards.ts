import { Api } from '../wire/api.js';
import { FETCH } from './records.js';

/* Requests between the shards of a node that serve Fetch. Clients are not offered them. */

type Fetch = typeof FETCH.definition;
interface FetchPart extends Omit<Fetch, 'key' | 'name' | 'response'> {
  readonly key: number;
  readonly name: string;
  readonly response: Fetch['response'] & { readonly availableBytes: 'int32' };
}

/** A Fetch of the partitions of one shard. `availableBytes` counts towards `minBytes`, and includes what did not fit into the response. */
export const FETCH_PART: Api<FetchPart> = new Api<FetchPart>({
  ...FETCH.definition,
  key: 10_101,
  name: 'FetchPart',
  response: { ...FETCH.definition.response, availableBytes: 'int32' },
});

const { request, response } = FETCH_PART.definition;
const fileRuns = { maybeList: { at: 'int32', path: 'text', identity: 'text', cells: 'bytes' } } as const;
const zoneFetchPart = {
  ...FETCH_PART.definition,
  key: 10_102,
  name: 'ZoneFetchPart',
  request: { ...request, wantsPlaces: 'flag', preferredReadReplica: 'int32', fileHost: 'int32' },
  response: {
    ...response,
    responses: {
      list: {
        ...response.responses.list,
        partitions: { list: { ...response.responses.list.partitions.list, places: 'maybeBytes', fileRuns } },
      },
    },
  },
} as const;

/**
 * A part whose records need not come from the leader's memory.
 *
 * - With `wantsPlaces`, a partition whose batches are all in the lane's copies has `places` (wire/batch-places.ts) instead of `records`.
 * - With a `preferredReadReplica` other than -1, nothing is read.
 * - If `fileHost` is the leader's own, long batches are in `fileRuns` (answers/fetch-files.ts) instead of `records`.
 */
export const ZONE_FETCH_PART: Api<typeof zoneFetchPart> = new Api(zoneFetchPart);
