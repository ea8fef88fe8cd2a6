import { runTask } from '../../base/task.js';
import { decodePublishProperties, PublishView } from '../../wire/frame/frame-view.js';
import type { RetainedPlace, StoredMessage } from '../core/model.js';
import type { ShardContext } from '../topics/context.js';
import { afterCollected, retainDirectly } from '../topics/retained/retain.js';
import { FirstKeys, firstRows } from './first-keys.js';

/*
  Retained messages whose topics this shard owns, as operators see and delete them. Topics and filters are routing names (base/tenant-names.ts). What
  matches a filter is looked through page by page, each in a turn of its own: a million of them stall nobody.
*/

const view = new PublishView();

export interface RetainedFacts {
  readonly topic: string;
  readonly qos: number;
  readonly bytes: number;
  readonly receivedAtMs: number;
  /** 0: never. */
  readonly expiresAtMs: number;
}

export interface RetainedAsk {
  /** The topic that was seen last. */
  readonly after: string;
  readonly limit: number;
  readonly filter: string;
}

/** The first topics behind `after` that match the filter. */
async function listRetained(
  context: ShardContext,
  { after, limit, filter }: RetainedAsk,
): Promise<{ readonly retained: readonly RetainedFacts[]; readonly isCut: boolean }> {
  const find = async (count: number): Promise<FirstKeys> => {
    const first = new FirstKeys(after, count);
    const offer = (messages: readonly StoredMessage[]): void => {
      for (const { topic } of messages) first.offer(topic);
    };
    await forEachPage(context, filter, offer, (topic) => first.wants(topic));
    return first;
  };
  await awaitCollected(context, filter);
  const { rows, isCut } = await firstRows(limit, find, (topic) => {
    const message = context.broker.firstRetained(topic).messages.at(0);
    return message === undefined ? null : factsOf(message);
  });
  return { retained: rows, isCut };
}

/** Null: this shard has none of this topic. */
async function showRetained(
  context: ShardContext,
  { topic }: { readonly topic: string },
): Promise<(RetainedFacts & { readonly payload: Uint8Array }) | null> {
  await awaitCollected(context, topic);
  const message = context.broker.firstRetained(topic).messages.at(0);
  if (message === undefined) return null;
  const facts = factsOf(message); // Decodes.
  return { ...facts, payload: message.frame.slice(view.payloadOffset, view.payloadOffset + view.payloadLength) };
}

/** @returns how many of the topics this shard had a message of; they are gone for good. */
async function deleteRetained(
  context: ShardContext,
  { filter, receivedAtMs }: { readonly filter: string; readonly receivedAtMs?: number | undefined },
): Promise<number> {
  let deleted = 0;
  const outcomes: Promise<void>[] = [];
  const deleteAll = (messages: readonly StoredMessage[]): void => {
    for (const { topic } of messages.filter((message) => receivedAtMs === undefined || message.receivedAtMs === receivedAtMs))
      outcomes.push(
        new Promise((resolve) =>
          retainDirectly(context, { topic, message: null, orderUs: context.arrivals.next(), isBestEffort: false }, (status) => {
            if (status === 'stored') deleted += 1;
            resolve();
          }),
        ),
      );
  };
  await new Promise((resolve) => afterCollected(context, filter, () => resolve(forEachPage(context, filter, deleteAll))));
  await Promise.all(outcomes);
  return deleted;
}

function forgetLatest(context: ShardContext, { filter, untilMs }: { readonly filter: string; readonly untilMs: number }): Promise<null> {
  return new Promise((resolve) => runTask(context, context.latest.forgetRetained(filter, untilMs), undefined, () => resolve(null)));
}

/** Waits for the messages that leaders are still collecting. A leader that does not answer delays a reader by only a second. */
async function awaitCollected(context: ShardContext, filter: string): Promise<void> {
  await new Promise<void>((resolve) => {
    const stopWaiting = context.flow.patience.awaitRows(resolve, 0);
    afterCollected(context, filter, () => {
      stopWaiting();
      resolve();
    });
  });
  await new Promise<void>((resolve) => context.broker.retained.whenLoaded(resolve));
}

/** Visits pages, each in a turn of the shard. */
function forEachPage(
  context: ShardContext,
  filter: string,
  visit: (messages: readonly StoredMessage[]) => void,
  isWanted?: (topic: string) => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    const take = (messages: readonly StoredMessage[], [place, ...rest]: readonly RetainedPlace[]): void => {
      visit(messages);
      if (place === undefined) resolve();
      else
        context.later(() => {
          const page = context.broker.retained.page(filter, place, isWanted);
          take(page.messages, page.next === null ? rest : [page.next, ...rest]);
        });
    };
    const { messages, more } = context.broker.firstRetained(filter);
    take(messages, more);
  });
}

function factsOf({ topic, frame, version, receivedAtMs, expiresAtMs }: StoredMessage): RetainedFacts {
  decodePublishProperties(frame, 0, frame.length, version, view);
  return { topic, qos: (frame[0] >> 1) & 3, bytes: view.payloadLength, receivedAtMs, expiresAtMs };
}

export const RETAINED_QUERIES = [
  { name: 'retained', on: 'lanes', isRepeatable: true, run: listRetained },
  { name: 'retained-of', on: 'lanes', isRepeatable: true, run: showRetained },
  { name: 'delete-retained', on: 'lanes', run: deleteRetained },
  { name: 'forget-latest', on: 'all', isRepeatable: true, run: forgetLatest },
] as const;
