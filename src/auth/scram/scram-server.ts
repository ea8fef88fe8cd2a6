import { createHash, createHmac, randomBytes } from 'node:crypto';
import { digestBytesOf, digestOf, type ScramKeys, type ScramMechanism } from '../../base/scram-keys.js';
import { areEqual } from '../../base/stored-password.js';
import { type ClientFirst, parseClientFinal, parseClientFirst } from './messages.js';
import { SCRAM_ITERATIONS, SCRAM_SALT_BYTES, saslprepOf } from './scram-password.js';

export type ScramStep =
  | { readonly kind: 'continue'; readonly data: Uint8Array }
  /** `data`: the server's signature, by which the client knows that we have its keys. */
  | { readonly kind: 'proven'; readonly data: Uint8Array }
  | { readonly kind: 'failed'; readonly why: 'malformed' | 'channel-binding' | 'wrong' };

export interface ScramOptions {
  readonly mechanism: ScramMechanism;
  /** null: there is no such user, or none with keys for this mechanism. */
  readonly keysOf: (userName: string) => ScramKeys | null;
  /** The keys of a second password that is valid too. They count only if they have the salt and iterations that the client is told. */
  readonly oldKeysOf?: (userName: string) => ScramKeys | null;
  /** Key for the salts of unknown users: the same each time, so that clients cannot tell which users exist. */
  readonly decoyKey: Uint8Array;
  /** The server's share of the nonce; for the examples of the RFCs. */
  readonly nonce?: string;
}

const NONCE_BYTES = 18;

/**
 * One exchange of SCRAM on the server's side, RFC 5802 §5. Pure: words in, words out.
 *
 *     client-first --> [continue: server-first] --> client-final --> [proven: server-final]
 */
export class ScramServer {
  /** The user name: as the client sends it if there is such a user, else prepared by SASLprep. Empty until it is sent. */
  userName = '';
  /** True once the client has proven the password of `oldKeysOf`. */
  hasProvenOld = false;
  readonly #options: ScramOptions;
  #state: 'first' | 'final' | 'over' = 'first';
  #first: ClientFirst | null = null;
  #keys: ScramKeys | null = null;
  #oldKeys: ScramKeys | null = null;
  #nonce = '';
  #serverFirst = '';

  constructor(options: ScramOptions) {
    this.#options = options;
  }

  step(data: Uint8Array): ScramStep {
    const state = this.#state;
    this.#state = 'over';
    if (state === 'first') return this.#onFirst(data);
    return state === 'final' ? this.#onFinal(data) : this.#fail('malformed');
  }

  #onFirst(data: Uint8Array): ScramStep {
    const first = parseClientFirst(data);
    const prepared = first === null ? null : saslprepOf(first.userName);
    if (first === null || prepared === null) return this.#fail('malformed');
    // Users are kept as they were named, and log in by that name with a password too: RFC 5802 §5.1 would know `Ⅸ` as `IX` alone.
    const { keysOf, oldKeysOf = () => null } = this.#options;
    const asSaid = keysOf(first.userName) ?? oldKeysOf(first.userName);
    const userName = asSaid === null ? prepared : first.userName;
    this.userName = userName;
    if (first.bindsChannel) return this.#fail('channel-binding');
    if (first.authorizationName !== '' && saslprepOf(first.authorizationName) !== prepared) return this.#fail('wrong');
    this.#keys = keysOf(userName);
    this.#oldKeys = oldKeysOf(userName);
    const known = this.#keys ?? this.#oldKeys;
    const { salt, iterations } = known ?? { salt: this.#decoySalt(userName), iterations: SCRAM_ITERATIONS };
    this.#first = first;
    this.#nonce = first.nonce + (this.#options.nonce ?? randomBytes(NONCE_BYTES).toString('base64'));
    this.#serverFirst = `r=${this.#nonce},s=${Buffer.from(salt).toString('base64')},i=${iterations}`;
    this.#state = 'final';
    return { kind: 'continue', data: Buffer.from(this.#serverFirst) };
  }

  #onFinal(data: Uint8Array): ScramStep {
    const final = parseClientFinal(data);
    const first = this.#first;
    if (final === null || first === null) return this.#fail('malformed');
    // librdkafka before 2.6.1 says its own share twice. The proof is of what it says, and ours is in it either way.
    const said = final.nonce === first.nonce + this.#nonce ? this.#nonce : final.nonce;
    const isOurs = areEqual(Buffer.from(said), Buffer.from(this.#nonce));
    // What the client said of its channel cannot have been changed on the way (§6).
    const isBound = final.channelBinding === Buffer.from(first.gs2Header).toString('base64');
    if (!isOurs || !isBound) return this.#fail('wrong');
    const digest = digestOf(this.#options.mechanism);
    const message = `${first.bare},${this.#serverFirst},${final.withoutProof}`;
    const isProofOf = ({ storedKey }: ScramKeys): boolean => {
      const signature = createHmac(digest, storedKey).update(message).digest();
      if (final.proof.length !== signature.length) return false;
      const clientKey = signature.map((byte, at) => byte ^ final.proof[at]);
      return areEqual(createHash(digest).update(clientKey).digest(), storedKey);
    };
    const keys = [this.#keys, this.#oldKeys].find((candidate) => isProofOf(candidate ?? this.#decoyKeys())) ?? null;
    if (keys === null) return this.#fail('wrong');
    this.hasProvenOld = keys !== this.#keys;
    const verifier = createHmac(digest, keys.serverKey).update(message).digest('base64');
    return { kind: 'proven', data: Buffer.from(`v=${verifier}`) };
  }

  #fail(why: 'malformed' | 'channel-binding' | 'wrong'): ScramStep {
    return { kind: 'failed', why };
  }

  #decoySalt(userName: string): Uint8Array {
    const { mechanism, decoyKey } = this.#options;
    return createHmac('sha256', decoyKey).update(`${mechanism}\n${userName}`).digest().subarray(0, SCRAM_SALT_BYTES);
  }

  /** Does as much work as for a known user. */
  #decoyKeys(): ScramKeys {
    const { mechanism } = this.#options;
    const key = randomBytes(digestBytesOf(mechanism));
    return { mechanism, iterations: SCRAM_ITERATIONS, salt: key, storedKey: key, serverKey: key };
  }
}
