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
