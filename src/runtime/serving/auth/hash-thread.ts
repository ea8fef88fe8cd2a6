import { verifyPassword } from '../../../auth/passwords/verify.js';
import type { StoredPassword } from '../../../base/stored-password.js';

/** One password that a thread of the pool verifies. */
export interface HashTask {
  readonly stored: StoredPassword;
  readonly password: Uint8Array;
}

export function verifyTask({ stored, password }: HashTask): boolean {
  return verifyPassword(stored, password);
}
