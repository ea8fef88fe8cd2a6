/** A password, token or key of connectors. */
export interface SecretValue {
  readonly tenant: string;
  readonly name: string;
  /** It is never shown, and may be encrypted (base/encrypted-text.ts). */
  readonly value: string;
  /** The only server that may get it, as `postgresql://db:5432`. It is empty until the secret is first used. */
  readonly endpoint: string;
  /** The name of the connector in whose definition it was given, and with which it is deleted. Empty if it was set by name. */
  readonly owner: string;
  readonly isFromSettings: boolean;
}
