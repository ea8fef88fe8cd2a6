import { createHash, createHmac, pbkdf2, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { digestBytesOf, digestOf, type ScramMechanism } from '../../base/scram-keys.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../protocols/kafka/messages/connection.js';
import type { KafkaCalls } from './kafka-calls.js';
import { KafkaError } from './kafka-error.js';

/** The minimum is that of RFC 7677. The maximum keeps a server from occupying the thread pool. */
const ITERATIONS_MIN = 4096;
const ITERATIONS_MAX = 1_000_000;
const NONCE_BYTES = 24;

export interface SaslLogin {
  readonly mechanism: 'PLAIN' | ScramMechanism;
  readonly user: string;
  readonly password: string;
}

/** Logs in on a connection that has negotiated its versions. */
export async function logIn(calls: KafkaCalls, login: SaslLogin): Promise<void> {
  const { mechanism, user, password } = login;
  const { errorCode, mechanisms } = await calls.call(SASL_HANDSHAKE, { mechanism });
  if (errorCode !== 0)
    throw new KafkaError(errorCode, `the login by ${mechanism}`, `the broker offers ${mechanisms.join(', ') || 'no SASL'}`);
  if (mechanism === 'PLAIN') await exchange(calls, `\0${user}\0${password}`);
  else await logInByScram(calls, mechanism, login);
}

/** RFC 5802 §3. Like Java's client, it does not apply SASLprep. */
async function logInByScram(calls: KafkaCalls, mechanism: ScramMechanism, { user, password }: SaslLogin): Promise<void> {
  const digest = digestOf(mechanism);
  const sign = (key: Uint8Array, text: string): Buffer => createHmac(digest, key).update(text).digest();
  const ownNonce = randomBytes(NONCE_BYTES).toString('hex');
  const first = `n=${user.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${ownNonce}`;
  const challenge = await exchange(calls, `n,,${first}`);
  const [, nonce = '', salt, count] = /^r=([^,]+),s=([^,]+),i=(\d+)(?:,|$)/.exec(challenge) ?? [];
  if (!nonce.startsWith(ownNonce)) throw new Error('the broker sent an invalid SCRAM challenge');
  const iterations = Number(count);
  if (iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX)
    throw new Error(`the broker asks for ${iterations} SCRAM iterations, and ${ITERATIONS_MIN} to ${ITERATIONS_MAX} are allowed`);
  const salted = await promisify(pbkdf2)(password, Buffer.from(salt, 'base64'), iterations, digestBytesOf(mechanism), digest);
  const final = `c=biws,r=${nonce}`;
  const transcript = `${first},${challenge},${final}`;
  const clientKey = sign(salted, 'Client Key');
  const signature = sign(createHash(digest).update(clientKey).digest(), transcript);
  const proof = Buffer.from(clientKey.map((byte, at) => byte ^ signature[at]));
  const [verifier] = (await exchange(calls, `${final},p=${proof.toString('base64')}`)).split(',');
  if (verifier !== `v=${sign(sign(salted, 'Server Key'), transcript).toString('base64')}`)
    throw new Error('the broker could not prove that it knows the password');
}

async function exchange(calls: KafkaCalls, text: string): Promise<string> {
  const { errorCode, errorMessage, authBytes } = await calls.call(SASL_AUTHENTICATE, { authBytes: Buffer.from(text) });
  if (errorCode !== 0) throw new KafkaError(errorCode, 'the login', errorMessage);
  return Buffer.from(authBytes).toString();
}
