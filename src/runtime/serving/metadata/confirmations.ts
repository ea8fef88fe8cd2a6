import { randomBytes } from 'node:crypto';
import { type CommandEnvelope, type CommandKind, REQUEST_ID_BYTES } from '../../../metadata/catalogue/commands.js';
import type { MetadataAccess } from '../../../metadata/grpc/ports.js';
import { withImpliedCommands } from '../../../metadata/implied-commands.js';
import type { ProposeAnswer } from '../../../metadata/requests.js';
import type { MetadataNotice } from './orders.js';

/** No other thread acts on these commands, and programs send them at high rates. */
const UNCONFIRMED_KINDS: ReadonlySet<CommandKind> = new Set(['commit-offsets', 'put-setting', 'delete-setting']);

/**
 * Holds back the response to a change that came over gRPC until the change is in force. The main thread does the waiting
 * (`operators/catalogue-changes.ts`). This class runs on the metadata thread, and the limit of open gRPC calls bounds its queue.
 */
export class Confirmations {
  readonly #access: Pick<MetadataAccess, 'reader' | 'propose'>;
  readonly #post: (notice: MetadataNotice) => void;
  readonly #waiting = new Map<number, () => void>();
  #lastTicket = 0;

  constructor(access: Pick<MetadataAccess, 'reader' | 'propose'>, post: (notice: MetadataNotice) => void) {
    this.#access = access;
    this.#post = post;
  }

  propose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void, by: string): void {
    if (envelopes.every(({ command }) => UNCONFIRMED_KINDS.has(command.kind))) {
      this.#access.propose(envelopes, deadlineMs, done, by);
      return;
    }
    const entry = this.#withImplied(envelopes);
    const given = new Set(envelopes);
    const endMs = performance.now() + deadlineMs;
    const onAnswer = (answer: ProposeAnswer): void => {
      if (answer.kind !== 'applied') done(answer);
      else this.#whenInForce(endMs, () => done({ ...answer, result: answer.result.filter((_, at) => given.has(entry[at])) }));
    };
    this.#access.propose(entry, deadlineMs, onAnswer, by);
  }

  onConfirmed(ticket: number): void {
    const respond = this.#waiting.get(ticket);
    this.#waiting.delete(ticket);
    respond?.();
  }

  /** A proposal is repeated after a change of leader only if all its commands have request ids, so the implied ones get them too. */
  #withImplied(envelopes: readonly CommandEnvelope[]): readonly CommandEnvelope[] {
    const given = new Map(envelopes.map((envelope) => [envelope.command, envelope]));
    const hasIds = envelopes.every(({ requestId }) => requestId !== null);
    return withImpliedCommands(this.#access.reader, [...given.keys()]).map(
      (command) => given.get(command) ?? { command, requestId: hasIds ? randomBytes(REQUEST_ID_BYTES) : null },
    );
  }

  /** A silent shard must not use up the caller's deadline, because the caller would then not learn that its change was committed. */
  #whenInForce(endMs: number, respond: () => void): void {
    this.#lastTicket += 1;
    const ticket = this.#lastTicket;
    const timer = setTimeout(() => this.onConfirmed(ticket), Math.max(0, endMs - performance.now()) / 2);
    this.#waiting.set(ticket, () => {
      clearTimeout(timer);
      respond();
    });
    this.#post({ kind: 'confirm', ticket });
  }
}
