import { ObjectError } from '../../../storage/objects/ports.js';

const WAITING_MAX = 4096;

interface Waiter {
  readonly bytes: number;
  admit(): void;
}

/** Limits how many tasks run at once, and how many bytes they have together. The others wait in order. A task that is alone always fits. */
export class Gate {
  readonly #tasksMax: number;
  readonly #bytesMax: number;
  /** In the order of arrival. */
  readonly #waiting = new Set<Waiter>();
  #tasks = 0;
  #bytes = 0;

  constructor(tasksMax: number, bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#tasksMax = tasksMax;
    this.#bytesMax = bytesMax;
  }

  /** Whether a further task would start at once. */
  get hasRoom(): boolean {
    return this.#waiting.size === 0 && this.#fits(0);
  }

  /** Rejects with an ObjectError if the queue is full, or the task could not start within `waitMsMax`. */
  async run<Result>(bytes: number, waitMsMax: number, task: () => Promise<Result>): Promise<Result> {
    if (this.#waiting.size === 0 && this.#fits(bytes)) this.#enter(bytes);
    else await this.#wait(bytes, waitMsMax);
    try {
      return await task();
    } finally {
      this.#tasks -= 1;
      this.#bytes -= bytes;
      this.#admit();
    }
  }

  #wait(bytes: number, waitMsMax: number): Promise<void> {
    if (this.#waiting.size >= WAITING_MAX) throw new ObjectError('unavailable', 'too many requests wait for the store');
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        this.#waiting.delete(waiter);
        reject(new ObjectError('timeout', 'the request waited too long behind other requests to the store'));
        this.#admit();
      };
      const timer = setTimeout(giveUp, Math.max(0, waitMsMax));
      const admit = (): void => {
        clearTimeout(timer);
        resolve();
      };
      const waiter: Waiter = { bytes, admit };
      this.#waiting.add(waiter);
    });
  }

  #admit(): void {
    for (const waiter of this.#waiting) {
      if (!this.#fits(waiter.bytes)) return;
      this.#waiting.delete(waiter);
      this.#enter(waiter.bytes);
      waiter.admit();
    }
  }

  #fits(bytes: number): boolean {
    return this.#tasks === 0 || (this.#tasks < this.#tasksMax && this.#bytes + bytes <= this.#bytesMax);
  }

  #enter(bytes: number): void {
    this.#tasks += 1;
    this.#bytes += bytes;
  }
}
