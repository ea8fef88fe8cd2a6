import { plainFilter, plainName, tenantOfFilter } from '../../../base/tenant-names.js';
import { topicOfFrame } from '../../../wire/frame/frame.js';
import type { RetainedPlace, StoredMessage, SubscribeResult } from '../../core/model.js';
import type { ShardContext } from '../context.js';
import { describeRun } from '../messages/run-view.js';
import { closeReading, divideReading, goOnReading, lacksLastValues, openReading } from '../replay/read-logs.js';
import type { LogReading } from '../replay/replay-state.js';
import { readRetainedPage } from '../retained/retained-pages.js';
import { SOURCE, type TopicValues } from './topic-values.js';

/**
 * Reads what the topics of a filter had before it was subscribed: their last messages in the streams, and their retained messages, which no
 * stream need have. A live message that is older than an answer may still be gathering on this shard, so each answer waits for those.
 */
export class StoredValues {
  readonly #context: ShardContext;
  readonly #filter: string;
  readonly #values: TopicValues;
  readonly #onChange: () => void;
  readonly #reading: LogReading;
  #retained: RetainedPlace[];
  #isAskingRetained = false;
  /** The answers that wait for gathered messages. */
  #waiting = 0;
  #isClosed = false;

  /** @param filter a routing name, by which all shards route already. */
  constructor(context: ShardContext, filter: string, values: TopicValues, subscribed: SubscribeResult, onChange: () => void) {
    this.#context = context;
    this.#filter = filter;
    this.#values = values;
    this.#onChange = onChange;
    this.#retained = context.limits.retainsMessages ? [...subscribed.more] : [];
    const range = { tenant: tenantOfFilter(filter), filter: plainFilter(filter), fromMs: 0, scope: 'last' } as const;
    this.#reading = openReading(context, range, (messages) =>
      this.#afterGathered(() => {
        for (const { frame, streamId, timeMs } of messages)
          values.offerStored(topicOfFrame(frame, 0), describeRun(new Uint8Array(frame), 1, 5, context.nowMs), streamId, timeMs);
      }),
    );
    this.#afterGathered(() => this.#offerRetained(context.limits.retainsMessages ? subscribed.retained : []));
  }

  /** Whether something is still to come. @param isMeant limits that to some log groups. */
  lacks(isMeant: (group: number) => boolean): boolean {
    return this.#waiting > 0 || this.#retained.some(({ group }) => isMeant(group)) || lacksLastValues(this.#reading, isMeant);
  }

  /** Asks wherever no request is open. */
  goOn(): void {
    const context = this.#context;
    if (this.#isClosed || this.#waiting > 0) return;
    goOnReading(context, this.#reading);
    const place = this.#retained.find(({ group }) => !context.peers.isDown(group));
    if (place === undefined || this.#isAskingRetained) return;
    this.#isAskingRetained = true;
    readRetainedPage(context, this.#filter, place, ({ messages, next }) => {
      this.#isAskingRetained = false;
      this.#retained = this.#retained.flatMap((other) => (other === place ? (next ?? []) : other));
      this.#afterGathered(() => this.#offerRetained(messages));
    });
  }

  onSplit(): void {
    divideReading(this.#context, this.#reading);
  }

  close(): void {
    this.#isClosed = true;
    closeReading(this.#context, this.#reading);
  }

  #offerRetained(messages: readonly StoredMessage[]): void {
    for (const { topic, frame, version, receivedAtMs } of messages) {
      const run = describeRun(new Uint8Array(frame), 1, version, receivedAtMs);
      this.#values.offerStored(plainName(topic), run, SOURCE.retained, receivedAtMs);
    }
  }

  #afterGathered(offer: () => void): void {
    const context = this.#context;
    this.#waiting += 1;
    context.gathering.afterGathered(() =>
      context.later(() => {
        this.#waiting -= 1;
        if (this.#isClosed) return;
        offer();
        this.goOn();
        this.#onChange();
      }),
    );
  }
}
