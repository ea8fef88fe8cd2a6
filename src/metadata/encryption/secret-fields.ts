import { SECRET_KEY_PREFIX, storedSecretKeyOf } from '../../base/secret-keys.js';
import { PASSWORD_HASH_LENGTH_MAX, SECRET_LENGTH_MAX } from '../catalogue/limits.js';
import type { UserValue } from '../catalogue/resources.js';
import type { SecretValue } from '../catalogue/secret-resource.js';

/* The recoverable secrets of the catalogue: the values of connectors' secrets, and the secret keys of RocketMQ users. */

export type SecretHolder = SecretValue | UserValue;

export function secretsIn(holder: SecretHolder): string[] {
  if (!('scram' in holder)) return [holder.value];
  return [...holder.scram, ...(holder.oldPassword?.scram ?? [])].flatMap((key) => storedSecretKeyOf(key) ?? []);
}

export function mapSecrets<Holder extends SecretHolder>(holder: Holder, convert: (text: string) => string): Holder {
  if (!('scram' in holder)) return { ...holder, value: convert(holder.value) };
  const convertKey = (key: string): string => {
    const stored = storedSecretKeyOf(key);
    return stored === null ? key : SECRET_KEY_PREFIX + convert(stored);
  };
  const { scram, oldPassword: old } = holder;
  return { ...holder, scram: scram.map(convertKey), ...(old && { oldPassword: { ...old, scram: old.scram.map(convertKey) } }) };
}

export function kindOf(holder: SecretHolder): 'user' | 'secret' {
  return 'scram' in holder ? 'user' : 'secret';
}

/** The authenticated context of the holder's secrets. It is part of the data format. */
export function contextOf(holder: SecretHolder): string {
  return JSON.stringify([kindOf(holder), holder.tenant, holder.name]);
}

export function plainLengthMaxOf(holder: SecretHolder): number {
  return 'scram' in holder ? PASSWORD_HASH_LENGTH_MAX - SECRET_KEY_PREFIX.length : SECRET_LENGTH_MAX;
}
