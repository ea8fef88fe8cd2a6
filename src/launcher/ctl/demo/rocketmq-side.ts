import { askRoute, QueuePuller } from '../../../clients/rocketmq/reading.js';
import type { RemotingTarget } from '../../../clients/rocketmq/remoting-calls.js';
import { RemotingCalls, RemotingFailure } from '../../../clients/rocketmq/remoting-calls.js';

const GROUP = 'robust-ctl-demo';
const SEARCH_MS = 10_000;
const PULL_MS = 100;

/** A RocketMQ consumer that reads a topic from where it is now. A user without a secret key is refused, and the demo goes on without it. */
export class RocketMqSide {
  readonly #calls: RemotingCalls;
  readonly #topic: string;
  #pullers: readonly QueuePuller[] = [];
  #failure: RemotingFailure | null = null;

  constructor(place: Omit<RemotingTarget, 'login'>, topic: string, login: RemotingTarget['login']) {
    this.#calls = new RemotingCalls({ ...place, login });
    this.#topic = topic;
  }

  async open(): Promise<void> {
    await this.#unlessRefused(async () => {
      const { queues } = await askRoute(this.#calls, this.#topic);
      this.#pullers = Array.from({ length: queues }, (_, queue) => new QueuePuller(this.#calls, GROUP, this.#topic, queue));
      await Promise.all(this.#pullers.map((puller) => puller.seek('maxOffset')));
    });
  }

  /** Waits for the message with this key. @returns the text of the step. */
  async describeMessage(key: string): Promise<string> {
    for (const endMs = performance.now() + SEARCH_MS; performance.now() < endMs;) {
      const pulled = await this.#unlessRefused(() => Promise.all(this.#pullers.map((puller) => puller.pull(PULL_MS))));
      if (pulled === null) return `is left out, because ${this.#failure?.message}`;
      const found = pulled.flat().find(({ tail }) => tail.includes(key));
      if (found !== undefined)
        return `a consumer of the topic ${this.#topic} receives "${found.body}": key ${key}, queue ${found.queue}, offset ${found.offset}`;
    }
    return `a consumer of the topic ${this.#topic} receives nothing; another stream may store demo/#`;
  }

  async close(): Promise<void> {
    if (this.#pullers.length > 0) await this.#unlessRefused(() => this.#calls.ask('deleteGroup', { groupName: GROUP }));
    this.#calls.close();
  }

  async #unlessRefused<Result>(run: () => Promise<Result>): Promise<Result | null> {
    try {
      return this.#failure === null ? await run() : null;
    } catch (error) {
      if (!(error instanceof RemotingFailure)) throw error;
      this.#failure = error;
      return null;
    }
  }
}
