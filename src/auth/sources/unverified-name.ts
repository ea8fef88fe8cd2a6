import { ANONYMOUS, type ConnectFacts } from '../ports.js';
import type { Judgement, Source } from './source.js';

/** Accepts a client under the user name that it gives, as Mosquitto does without a password file. The client is never a superuser. */
export class UnverifiedName implements Source {
  readonly recheck: null = null;
  readonly tellsChanges = true;
  onChanged: () => void = () => {};

  judge({ userName }: ConnectFacts): Promise<Judgement> {
    const grant = { user: userName ?? ANONYMOUS, isSuperuser: false, rules: null, expiresAtMs: 0, stamp: '' };
    return Promise.resolve({ kind: 'allowed', grant });
  }

  memoryKeyOf(): null {
    return null;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
