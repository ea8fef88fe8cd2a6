import { BrokerError } from '../../../base/errors.js';
import type { Command, CommandEnvelope, CommandOutcome } from '../../../metadata/catalogue/commands.js';
import type { MetadataAccess } from '../../../metadata/grpc/ports.js';
import type { ProposeAnswer, ReadAnswer } from '../../../metadata/requests.js';
import { clearTenant, mayBeLargeTenant } from './tenant-clearing.js';

/** Each step has its own deadline, because a deletion that has begun goes on after the deadline of its call. */
const STEP_MS_MAX = 10_000;

type Proposer = Pick<MetadataAccess, 'propose'>;

/**
 * Deletes a large tenant in the steps of `tenant-clearing.ts` when gRPC proposes `clear-tenant`, and passes all other proposals on. The
 * caller's own command is the last step, so it decides the answer. This class runs on the metadata thread.
 */
export class TenantClears {
  readonly #access: Pick<MetadataAccess, 'reader' | 'read'>;
  readonly #proposer: Proposer;
  readonly #hasAnswered: (requestId: Uint8Array) => boolean;
  /** The last deletion of each tenant. A caller that repeats its request waits for it, instead of proposing the same steps again. */
  readonly #running = new Map<string, Promise<void>>();

  constructor(access: Pick<MetadataAccess, 'reader' | 'read'>, proposer: Proposer, hasAnswered: (requestId: Uint8Array) => boolean) {
    this.#access = access;
    this.#proposer = proposer;
    this.#hasAnswered = hasAnswered;
  }

  propose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void, by: string): void {
    const command = envelopes.length === 1 ? envelopes[0].command : null;
    if (command?.kind !== 'clear-tenant' || !mayBeLargeTenant(this.#access.reader, command.key.name)) {
      this.#proposer.propose(envelopes, deadlineMs, done, by);
      return;
    }
    const { name } = command.key;
    const deletion: Promise<void> = (this.#running.get(name) ?? Promise.resolve()).then(async () => {
      const answer = await this.#clear(command, envelopes[0].requestId, deadlineMs, by);
      if (this.#running.get(name) === deletion) this.#running.delete(name);
      done(answer);
    });
    this.#running.set(name, deletion);
  }

  async #clear(command: Command<'clear-tenant'>, requestId: Uint8Array | null, deadlineMs: number, by: string): Promise<ProposeAnswer> {
    const propose = (envelopes: readonly CommandEnvelope[]): Promise<ProposeAnswer> =>
      new Promise((resolve) => this.#proposer.propose(envelopes, STEP_MS_MAX, resolve, by));
    // The steps cannot be undone, so the expected revision and the request id must not be checked against an old copy.
    const read = await new Promise<ReadAnswer>((resolve) => this.#access.read(deadlineMs, resolve));
    if (read.kind !== 'fresh') return read;
    // A repeated request must not empty a new tenant that has the same name.
    if (requestId !== null && this.#hasAnswered(requestId)) return await propose([{ command, requestId }]);
    let answer: ProposeAnswer = { kind: 'unknown' };
    let hasChanged = false;
    const step = async (envelopes: readonly CommandEnvelope[]): Promise<readonly CommandOutcome[]> => {
      answer = await propose(envelopes);
      if (answer.kind !== 'applied') throw new BrokerError('RMQ-1029', `(${answer.kind})`);
      hasChanged = true;
      return answer.result;
    };
    const changeCatalogue = (commands: readonly Command[]): Promise<readonly CommandOutcome[]> =>
      step(commands.map((each) => ({ command: each, requestId: null })));
    const clear = async (): Promise<void> => void (await step([{ command, requestId }]));
    try {
      for await (const _ of clearTenant({ catalogue: this.#access.reader, changeCatalogue }, command.key.name, command.expected, 0, clear));
      return answer;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error; // A bug ends this thread, as it does in any other turn.
      if (error.code !== 'RMQ-1029') return { kind: 'invalid', why: error.message };
      // The other failures tell the caller that nothing was changed.
      return hasChanged ? { kind: 'unknown' } : answer;
    }
  }
}
