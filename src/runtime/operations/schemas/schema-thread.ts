import type { Piscina } from 'piscina';
import { libraryPath } from '../../../schemas/library.js';
import type { RegistryGround } from '../../../schemas/registry/registry.js';
import { RegistryError } from '../../../schemas/registry/registry-error.js';

const WAITING_PER_TENANT_MAX = 256;
const TASK_MS_MAX = 15_000;
const HEAP_MIB_MAX = 256;
const IDLE_MS = 30_000;

/** Parses and compares schemas, one task at a time. The thread starts with a task, and ends when it is idle or exceeds a limit. */
export class SchemaThread {
  #pool: Piscina | null = null;
  #last: Promise<unknown> = Promise.resolve();

  /** Each runner has at most one task in the thread's queue, so tenants take turns. */
  newRunner(): RegistryGround['run'] {
    let last: Promise<unknown> = Promise.resolve();
    let waiting = 0;
    return async (name, task) => {
      if (waiting >= WAITING_PER_TENANT_MAX) throw new RegistryError('busy', 'Too many schemas wait to be parsed; try again');
      waiting += 1;
      const result = last.then(() => this.#enqueue(name, task));
      last = Promise.allSettled([result]).then(() => {
        waiting -= 1;
      });
      return await result;
    };
  }

  #enqueue(name: string, task: object): ReturnType<Piscina['run']> {
    const result = this.#last.then(() => this.#run(name, task));
    this.#last = Promise.allSettled([result]);
    return result;
  }

  async #run(name: string, task: object): Promise<unknown> {
    const { Piscina: Pool } = await import('piscina');
    this.#pool ??= new Pool({
      filename: libraryPath(),
      name,
      minThreads: 0,
      maxThreads: 1,
      idleTimeout: IDLE_MS,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX },
    }).on('error', () => undefined); // The thread failed between two tasks, and the next task starts another one.
    const signal = AbortSignal.timeout(TASK_MS_MAX);
    try {
      return await this.#pool.run(task, { name, signal });
    } catch (error) {
      throw signal.aborted ? new RegistryError('busy', `The schema was not processed within ${TASK_MS_MAX / 1000} s`) : error;
    }
  }
}
