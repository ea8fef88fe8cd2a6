import type { GroupId } from '../../journal/ports.js';
import type { ShardCore } from '../core/shard-core.js';
import type { Consumer, ConsumerEnd, ConsumerEvents, ConsumerOptions, Delivery, QueueName, Settlement } from './ports.js';
import { ATTACH, COMMAND, type Command, type CommandAnswer, groupOfQueue } from './requests.js';

/** No attachment has this number. */
const NONE = 0;

/** A consumer on the shard of its connection. It keeps what the next leader of its queue has to be told. */
export class FrontConsumer implements Consumer {
  readonly group: GroupId;
  readonly #context: ShardCore;
  /** The consumers of the shard by the number of their attachment. */
  readonly #attached: Map<number, FrontConsumer>;
  readonly #queue: QueueName;
  readonly #options: ConsumerOptions;
  readonly #events: ConsumerEvents;
  #attachment = NONE;
  /** What was granted and has not arrived. */
  #credit = 0;
  /** While it is paused: the answers to its deliveries, which would open the leader's window again. */
  #withheld: ((isTaken: true) => void)[] | null = null;
  #hasStarted = false;
  #isCancelled = false;

  constructor(
    context: ShardCore,
    attached: Map<number, FrontConsumer>,
    queue: QueueName,
    options: ConsumerOptions,
    events: ConsumerEvents,
  ) {
    this.group = groupOfQueue(context.journal, queue);
    this.#context = context;
    this.#attached = attached;
    this.#queue = queue;
    this.#options = options;
    this.#events = events;
  }

  /** The previous attachment, if there is one, has ended. A cancelled consumer held only messages, so it needs no new one. */
  attach(): void {
    this.#forget();
    if (this.#isCancelled) return;
    const attachment = this.#context.takeTicket();
    this.#attachment = attachment;
    this.#attached.set(attachment, this);
    const request = { queue: this.#queue, attachment, options: this.#options, credit: this.#credit };
    this.#context.peers.ask(ATTACH, this.group, request, (answer) => {
      if (this.#attachment !== attachment) return;
      if (answer === null) this.attach();
      else if (answer !== 'attached') this.onEnded(answer);
      else if (!this.#hasStarted) {
        this.#hasStarted = true;
        this.#events.onStarted();
      }
    });
  }

  onDeliveries(deliveries: readonly Delivery[], answer: (isTaken: true) => void): void {
    this.#credit -= deliveries.length;
    this.#events.onDeliveries(deliveries);
    if (this.#withheld === null) answer(true);
    else this.#withheld.push(answer);
  }

  pause(isPaused: boolean): void {
    const withheld = this.#withheld ?? [];
    this.#withheld = isPaused ? withheld : null;
    if (!isPaused) for (const answer of withheld) answer(true);
  }

  onEnded(why: ConsumerEnd): void {
    this.#forget();
    this.pause(false);
    this.#events.onEnded(why);
  }

  grant(messages: number): void {
    this.#credit += messages;
    this.#tell({ kind: 'grant', messages });
  }

  drain(done: () => void): void {
    this.#insist({ kind: 'drain' }, (answer) => {
      if (typeof answer === 'number') this.#credit -= answer;
      done();
    });
  }

  settle(
    deliveries: readonly Pick<Delivery, 'attachment' | 'tag'>[],
    settlement: Settlement,
    done?: (isDurable: boolean) => void,
    credit = 0,
  ): void {
    const attachment = this.#attachment;
    const tags: number[] = [];
    for (const delivery of deliveries) if (delivery.attachment === attachment) tags.push(delivery.tag);
    const command: Command = { kind: 'settle', tags, settlement, credit };
    this.#credit += credit;
    if (attachment === NONE || (tags.length === 0 && credit === 0)) done?.(deliveries.length === 0);
    else if (done === undefined) this.#tell(command);
    else
      this.#context.peers.ask(COMMAND, this.group, { attachment, command }, (answer) =>
        done(answer === 'done' && tags.length === deliveries.length),
      );
  }

  cancel(done: () => void): void {
    this.#isCancelled = true;
    this.#insist({ kind: 'cancel' }, done);
  }

  stop(): void {
    this.#tell({ kind: 'stop' });
  }

  close(isFailure: boolean): void {
    this.#tell({ kind: 'close', isFailure });
    this.#forget();
    this.pause(false);
  }

  #tell(command: Command): void {
    if (this.#attachment !== NONE) this.#context.peers.tell(COMMAND, this.group, { attachment: this.#attachment, command });
  }

  /** Repeats the command with each new attachment. @param done gets null if the consumer has no attachment any more. */
  #insist(command: Command, done: (answer: CommandAnswer | null) => void): void {
    const attachment = this.#attachment;
    if (attachment === NONE) {
      done(null);
      return;
    }
    this.#context.peers.ask(COMMAND, this.group, { attachment, command }, (answer) => {
      const isCurrent = this.#attachment === attachment;
      if (isCurrent && answer !== null && answer !== 'detached') return done(answer);
      if (isCurrent) this.attach();
      this.#insist(command, done);
    });
  }

  #forget(): void {
    this.#attached.delete(this.#attachment);
    this.#attachment = NONE;
  }
}
