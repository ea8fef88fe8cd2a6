/** Counts how often one reader has received each message. */
export class Account {
  readonly name: string;
  readonly #counts = new Map<string, number>();

  constructor(name: string) {
    this.name = name;
  }

  get ids(): Iterable<string> {
    return this.#counts.keys();
  }

  get repeats(): number {
    return [...this.#counts.values()].reduce((sum, count) => sum + count - 1, 0);
  }

  countOf(id: string): number {
    return this.#counts.get(id) ?? 0;
  }

  receive(id: string): void {
    this.#counts.set(id, this.countOf(id) + 1);
  }
}

/** The messages of one kind that were sent. One that was not acknowledged may or may not arrive. */
export class Ledger {
  /** In the order of the acknowledgements. */
  readonly acknowledged: string[] = [];
  readonly #sent = new Set<string>();

  get sentCount(): number {
    return this.#sent.size;
  }

  /** Publishes a message with a new id, and notes the outcome. A refusal is no error. */
  async send(prefix: string, publish: (id: string) => Promise<unknown>): Promise<void> {
    const id = `${prefix}:${this.#sent.size}`;
    this.#sent.add(id);
    await publish(id).then(
      () => this.acknowledged.push(id),
      () => {},
    );
  }

  /** Describes how a reader's account fails to balance with the given acknowledged messages. It is empty if the account balances. */
  faultsOf(account: Account, expected: readonly string[] = this.acknowledged): string[] {
    const missing = expected.filter((id) => account.countOf(id) === 0);
    const unknown = [...account.ids].filter((id) => !this.#sent.has(id));
    return [...faultOf(account, 'lacks', missing), ...faultOf(account, 'has, although nobody sent them,', unknown)];
  }
}

/** Describes the messages of which two accounts have different numbers of copies. */
export function differencesOf(account: Account, original: Account): string[] {
  const different = [...new Set([...account.ids, ...original.ids])].filter((id) => account.countOf(id) !== original.countOf(id));
  return faultOf(account, `differs from ${original.name} in`, different);
}

function faultOf({ name }: Account, verb: string, ids: readonly string[]): string[] {
  return ids.length === 0 ? [] : [`${name} ${verb} ${ids.length} of the messages, such as ${ids.slice(0, 5).join(', ')}`];
}
