/** An encryption key that stored secrets need. Its id is not secret. */
export interface NeededKey {
  readonly id: string;
  readonly secrets: number;
}

/** A secret of connectors, or a user with a secret key for RocketMQ. */
export interface SecretName {
  readonly kind: 'secret' | 'user';
  readonly tenant: string;
  readonly name: string;
}

/** The result of decrypting those secrets with the keys that a node has. */
export interface KeyTrial extends NeededKey {
  readonly hasKey: boolean;
  /** The secrets that do not decrypt: all of them without the key, and otherwise the damaged ones. */
  readonly unreadable: readonly SecretName[];
}

/** Explains why some of the secrets were not decrypted. Returns null if all were. */
export function faultOfTrial({ id, hasKey, unreadable: { length } }: KeyTrial): string | null {
  if (length === 0) return null;
  return hasKey ? damagedSecretsText(id, length) : missingKeyText(id, length);
}

export function missingKeyText(id: string, secrets: number): string {
  return `stored secrets (${secrets}) need the key ${id}, which is neither in data_path/secrets/encryption-key nor in encryption.key`;
}

export function damagedSecretsText(id: string, secrets: number): string {
  return `stored secrets that were encrypted with the key ${id} are damaged (${secrets})`;
}
