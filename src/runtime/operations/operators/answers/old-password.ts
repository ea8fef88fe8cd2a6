import type { UserPutAsk } from '../../../../admin/questions/mqtt-access.js';
import { BrokerError } from '../../../../base/errors.js';
import { parseScramKeys } from '../../../../base/scram-keys.js';
import { withoutSecretKey } from '../../../../base/secret-keys.js';
import type { OldPassword, UserValue } from '../../../../metadata/catalogue/resources.js';

/* Decides which old password a user keeps when it is written. */

/** Returns the user's old password unless it has expired. */
export function validOldPassword(user: UserValue | null, nowMs: number): OldPassword | undefined {
  return user?.oldPassword !== undefined && user.oldPassword.untilMs > nowMs ? user.oldPassword : undefined;
}

/**
 * A change of the password ends the old password, or with `keepOldMs` makes the replaced password the old one. If the password stays the same,
 * so does the old one. A repeated request therefore does not lock out the clients that it was meant to keep.
 * @param passwordHash the hash that the user will have. @throws BrokerError RMQ-1036.
 */
export function oldPasswordAfter(ask: UserPutAsk, known: UserValue | null, passwordHash: string, nowMs: number): OldPassword | undefined {
  const { keepOldMs } = ask;
  if (known === null || keepOldMs === 0) return undefined;
  const isReplaced = passwordHash !== known.passwordHash;
  if (isReplaced && keepOldMs === undefined) return undefined;
  const hasPassword = known.passwordHash !== '' || known.scram.length > 0;
  const replaced = { passwordHash: known.passwordHash, scram: known.scram, untilMs: 0 };
  const old = isReplaced && hasPassword ? replaced : validOldPassword(known, nowMs);
  if (old === undefined && keepOldMs !== undefined && ask.password === null && ask.passwordHash === null)
    throw new BrokerError('RMQ-1036', `(user "${ask.name}" has no old password to keep)`);
  if (old === undefined) return undefined;
  return {
    passwordHash: old.passwordHash,
    scram: ask.hasSecretKey === false ? withoutSecretKey(old.scram) : old.scram,
    untilMs: keepOldMs === undefined ? old.untilMs : nowMs + keepOldMs,
  };
}

/**
 * SCRAM names one salt before the client proves anything, so two passwords can only be valid together if their keys have the same salt and
 * iteration count. Returns the keys of the new password, derived again with those of the old one.
 */
export async function withSaltsOf(old: OldPassword, scram: readonly string[], password: string): Promise<readonly string[]> {
  const { makeScramKeys } = await import('../../../../auth/scram/scram-password.js');
  const oldKeys = old.scram.flatMap((text) => parseScramKeys(text) ?? []);
  return await Promise.all(
    scram.map(async (text) => {
      const model = oldKeys.find(({ mechanism }) => text.startsWith(`${mechanism}$`));
      return model === undefined ? text : await makeScramKeys(model.mechanism, password, model.salt, model.iterations);
    }),
  );
}
