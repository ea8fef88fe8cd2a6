/** What this shard asked of main and has no answer to. Answers follow changes of the catalogue: then this shard has them. */
export class MainRequests<Ask, Answer> {
  readonly #post: (ticket: number, ask: Ask) => void;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #ticketLast = 0;

  constructor(post: (ticket: number, ask: Ask) => void) {
    this.#post = post;
  }

  ask(ask: Ask, done: (answer: Answer) => void): void {
    this.#ticketLast += 1;
    this.#waiting.set(this.#ticketLast, done);
    this.#post(this.#ticketLast, ask);
  }

  onAnswer(ticket: number, answer: Answer): void {
    const done = this.#waiting.get(ticket);
    this.#waiting.delete(ticket);
    done?.(answer);
  }
}
