import { advance, type Task } from '../../base/task.js';
import type { ShardContext } from '../../broker/topics/context.js';
import type { Client } from './client.js';
import type { Exchange } from './route.js';
import type { Codec } from './wire/codecs.js';
import { EncodedList } from './wire/encoded-list.js';
import type { Draft, Fields } from './wire/fields.js';
import { structureCodec } from './wire/structure.js';

/*
  A short request can ask about every topic of the node. Such requests are served by tasks, a few milliseconds in each turn, so that
  the other clients of the shard do not wait for them.

  The requests of one connection run one after another, so each sees the changes of the one before. Requests that need more than one
  slice also take their turns on the shard one after another, so that only one long response is being built at a time.
*/

const SLICE_MS = 4;

/** Runs one slice of a request. @returns whether the request wants another slice at once. */
type Slice = () => boolean;

/** The unfinished requests of each client; the first one has started. */
const ofClient = new WeakMap<Client, Slice[]>();
/** The long requests of each shard; the first one is running. */
const ofShard = new WeakMap<ShardContext, Slice[]>();

export function answerInSlices<Response>({ kafka, client, answer }: Exchange<Response>, work: Task<Response>): void {
  const { broker } = kafka;
  const requests = ofClient.get(client) ?? [];
  const resume = (): void => broker.later(() => start(broker, requests[0]));
  const slice: Slice = () => {
    if (client.isClosing) return false;
    const endMs = broker.clock.monotonicMs() + SLICE_MS;
    const step = advance(work, () => broker.clock.monotonicMs() >= endMs);
    if (step.done === true) {
      requests.shift();
      if (requests.length > 0) resume();
      answer(step.value);
    } else if (step.value === undefined) return true;
    else step.value(resume);
    return false;
  };
  ofClient.set(client, requests);
  if (requests.push(slice) === 1) start(broker, slice);
}

function start(broker: ShardContext, slice: Slice): void {
  if (!slice()) return;
  const line = ofShard.get(broker) ?? [];
  const runFirst = (): void => {
    if (!line[0]()) line.shift();
    if (line.length > 0) broker.later(runFirst);
  };
  ofShard.set(broker, line);
  if (line.push(slice) === 1) broker.later(runFirst);
}

/** The codecs of list elements, by their fields and the version. */
const codecs = new WeakMap<Fields, Codec[]>();

/** Starts a list of a response that is encoded while it is built. */
export function encodedList<F extends Fields>(
  api: { isFlexible(version: number): boolean },
  { list: fields }: { readonly list: F },
  version: number,
): EncodedList<Draft<F>> {
  const known = codecs.get(fields) ?? [];
  codecs.set(fields, known);
  known[version] ??= structureCodec(fields, version, api.isFlexible(version));
  return new EncodedList(known[version]);
}
