import type { Shares } from '../../broker/queues/shares/ports.js';
import type { ShardContext } from '../../broker/topics/context.js';
import type { Streams } from '../../broker/topics/streams/ports.js';
import type { GroupId } from '../../journal/ports.js';
import type { Client } from './client.js';
import type { KafkaCatalogue, KafkaNode } from './ports.js';
import type { Api, ApiDefinition } from './wire/api.js';
import type { Draft, Fields, Message } from './wire/fields.js';

/** What answers are made from. */
export interface KafkaContext {
  readonly broker: ShardContext;
  readonly topics: Streams;
  readonly node: KafkaNode;
  readonly catalogue: KafkaCatalogue;
  readonly shares: Shares;
}

/** One request, and the way of its answer. */
export interface Exchange<Response> {
  readonly kafka: KafkaContext;
  readonly client: Client;
  readonly version: number;
  /** As the client calls itself; empty: not at all. */
  readonly clientId: string;
  /** When another shard passed the request on, by the clock of its node. */
  readonly askedMs?: number | undefined;
  answer(response: Response): void;
  /** The response is looked at after the call of `answer`: what is bytes in it has to be its own. */
  readonly isKept: boolean;
  /** The request has many elements and no views of its frame: its steps may take a turn each. */
  readonly isLarge?: boolean;
  /** The client expects none. */
  answerNothing(): void;
  /** Set by who waits for more than there is: another shard has answered its part, so this one is wanted as it is. */
  onHurry: () => void;
}

/** A log group that stands for all groups of its leader, or `HERE`. */
export type Leader = GroupId;
/** The shard that has the client's connection. */
export const HERE: Leader = -1;

/** Says which leader has what a request is about. */
export interface Places {
  /** Those whose groups and transactions this broker lists. Clients ask every broker, and join the lists. */
  listedHere(): readonly Leader[];
  /** Those whose groups have a copy on this node. */
  withCopyHere(): readonly Leader[];
  ofGroup(groupId: string): Leader;
  /** `HERE` if there is no such partition, or if the client must ask another broker: this shard then answers with the error. */
  ofPartition(topic: { readonly name: string | null; readonly topicId: string }, partition: number): Leader;
}

/** Divides a request that concerns the groups of several leaders. */
export interface Spread<Request, Response> {
  /** What each of them is asked. */
  split(request: Request, places: Places): ReadonlyMap<Leader, Request>;
  /** Makes one answer of all. There is at least one. @param leaders who gave each answer. */
  join(answers: readonly Response[], leaders: readonly Leader[]): Response;
}

/** Who answers an API. What is bytes in a request is good during the call alone. */
export interface Route {
  readonly api: Api<ApiDefinition>;
  serve(request: object, exchange: Exchange<Draft<Fields>>): void;
  /** Null: this shard answers by itself. */
  readonly spread: Spread<object, Draft<Fields>> | null;
}

export function route<D extends ApiDefinition>(
  api: Api<D>,
  serve: (request: Message<D['request']>, exchange: Exchange<Draft<D['response']>>) => void,
  spread: Spread<Message<D['request']>, Draft<D['response']>> | null = null,
): Route {
  // Whoever calls has read the request with this table, and writes the response with it.
  return {
    api,
    serve: (request, exchange) => serve(request as Message<D['request']>, exchange as Exchange<Draft<D['response']>>),
    spread: spread as Spread<object, Draft<Fields>> | null,
  };
}
