import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { BrokerError } from '../../base/errors.js';

/*
  One attempt to sign in. No node stores it, so any node can finish it, and unauthenticated requests fill no table. The browser keeps a
  random key in an HttpOnly cookie, and the three values of the flow are derived from that key:

    id              <start in ms>.<random>
    state           <id>.<HMAC(key, "state" id)>
    nonce           HMAC(key, "nonce" id)
    code verifier   HMAC(key, "verifier" id)

  A stolen callback URL is useless without the cookie. The tabs of a browser share the key, so each can have an attempt of its own.
*/

export const ATTEMPT_MS_MAX: number = 10 * 60 * 1000;
const KEY_FORM = /^[\w-]{43}$/;
const STATE_FORM = /^((\d{1,15})\.[\w-]{22})\.[\w-]{43}$/;

export interface Attempt {
  readonly browserKey: string;
  readonly state: string;
  readonly nonce: string;
  readonly codeVerifier: string;
}

/** @param cookie the browser's key; null if it has none yet. */
export function beginAttempt(cookie: string | null, nowMs: number): Attempt {
  const browserKey = cookie !== null && KEY_FORM.test(cookie) ? cookie : randomBytes(32).toString('base64url');
  return derive(browserKey, `${nowMs}.${randomBytes(16).toString('base64url')}`);
}

/** @throws BrokerError RMQ-1032 unless this browser began an attempt with this state a short while ago. */
export function resumeAttempt(cookie: string | null, state: string, nowMs: number): Attempt {
  if (cookie === null || !KEY_FORM.test(cookie)) throw refusal('this browser has not begun a sign-in in the last 10 minutes');
  const [, id, beganAtMs] = STATE_FORM.exec(state) ?? [];
  const attempt = id === undefined ? null : derive(cookie, id);
  if (attempt === null || !timingSafeEqual(Buffer.from(attempt.state), Buffer.from(state)))
    throw refusal('the state does not belong to a sign-in of this browser');
  if (nowMs >= Number(beganAtMs) + ATTEMPT_MS_MAX) throw refusal('the sign-in took longer than 10 minutes');
  return attempt;
}

function derive(browserKey: string, id: string): Attempt {
  const valueFor = (purpose: string): string => createHmac('sha256', browserKey).update(`${purpose} ${id}`).digest('base64url');
  return { browserKey, state: `${id}.${valueFor('state')}`, nonce: valueFor('nonce'), codeVerifier: valueFor('verifier') };
}

function refusal(why: string): BrokerError {
  return new BrokerError('RMQ-1032', `(${why})`, { cure: 'Sign in again' });
}
