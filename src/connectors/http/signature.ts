import { createHmac } from 'node:crypto';

/* Symmetric signatures of the Standard Webhooks specification, version 1.0.0. */

const KEY_BYTES_MIN = 24;

/** Reads secrets of the form `whsec_BASE64`, separated by spaces. @returns null if one of them has another form or is too short. */
export function parseSigningKeys(text: string): readonly Uint8Array[] | null {
  const encoded = (text.match(/\S+/g) ?? []).map((secret) => secret.replace(/^whsec_/, ''));
  if (!encoded.every((secret) => /^[A-Za-z0-9+/]+={0,2}$/.test(secret))) return null;
  const keys = encoded.map((secret) => Buffer.from(secret, 'base64'));
  return keys.every((key) => key.length >= KEY_BYTES_MIN) ? keys : null;
}

/** @param nowMs the time of this attempt, because receivers refuse old signatures. */
export function signatureHeaders(keys: readonly Uint8Array[], id: string, nowMs: number, body: Uint8Array): Record<string, string> {
  if (keys.length === 0) return {};
  const seconds = String(Math.floor(nowMs / 1000));
  const signatures = keys.map((key) => `v1,${createHmac('sha256', key).update(`${id}.${seconds}.`).update(body).digest('base64')}`);
  return { 'webhook-id': id, 'webhook-timestamp': seconds, 'webhook-signature': signatures.join(' ') };
}
