import { timingSafeEqual } from 'node:crypto';
import { assert } from '../../../base/assert.js';
import { authorityOf } from '../../../base/authority.js';
import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { LoginOutcome, LoginRefusal } from '../../../broker/admission/ports.js';
import { Refusal } from './refusal.js';
import type { Session, SessionSocket } from './session.js';

/*
  RocketMQ has no login: each request names its access key and its namespace, and is signed. Several clients of one process may share a
  socket, so the first request of each user and tenant opens a session, and later ones only have their signatures checked.
*/

const SESSIONS_MAX = 32;
/** A socket is closed after so many wrong signatures of users who are logged in, because those do not count for the login's back-off. */
const WRONG_SIGNATURES_MAX = 8;
const ACCESS_KEY_LENGTH_MAX = 512;
const WRONG_CREDENTIALS = 'wrong access key or signature';

export interface RequestCredentials {
  /** Empty: the request is not signed. */
  readonly accessKey: string;
  /** Empty: none. One that is not the name of a tenant is ignored. */
  readonly namespace: string;
  /** The namespace is a part of the request's names, and not a field of its own. */
  readonly isInNames: boolean;
  /** Empty: the request does not say it. */
  readonly clientId: string;
  readonly software: string;
  isSignedWith(secretKey: Uint8Array): boolean;
}

/** Compares in constant time. */
export function isSameSignature(given: Uint8Array, expected: Uint8Array): boolean {
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** The sessions of one socket. */
export class Logins {
  /** The first has the socket's own connection, and the others have companions. */
  readonly sessions: Session[];
  readonly #socket: SessionSocket;
  readonly #openCompanion: () => Session | null;
  readonly #admitted = new Map<string, { readonly session: Session; readonly secretKey: Uint8Array | null }>();
  isLoggingIn = false;
  #wrongSignatures = 0;

  constructor(socket: SessionSocket, first: Session, openCompanion: () => Session | null) {
    this.#socket = socket;
    this.sessions = [first];
    this.#openCompanion = openCompanion;
  }

  /** The session of requests that have neither a signature nor a namespace, once one of them was admitted. */
  get unsigned(): Session | undefined {
    return this.#admitted.get('-')?.session;
  }

  *sessionFor(credentials: RequestCredentials): Task<Session> {
    const { model } = this.#socket;
    const { accessKey, namespace, isInNames } = credentials;
    const tenant = namespace !== '' && model.parts.hasTenant(namespace) ? namespace : null;
    const key = tenant === null ? `-${accessKey}` : JSON.stringify([accessKey, tenant, isInNames]);
    while (this.isLoggingIn) yield* model.nextTick();
    const known = this.#admitted.get(key);
    if (known === undefined) return yield* this.#logIn(key, tenant, credentials);
    if (known.secretKey === null || credentials.isSignedWith(known.secretKey)) return known.session;
    this.#wrongSignatures += 1;
    if (!known.session.isClosed) known.session.entry.noteRefusal(accessKey, WRONG_CREDENTIALS);
    if (this.#wrongSignatures >= WRONG_SIGNATURES_MAX) this.#socket.close('too many requests had a wrong signature');
    throw new Refusal('unauthenticated', WRONG_CREDENTIALS);
  }

  *#logIn(key: string, tenant: string | null, credentials: RequestCredentials): Task<Session> {
    const socket = this.#socket;
    const { accessKey, clientId } = credentials;
    if (accessKey.length > ACCESS_KEY_LENGTH_MAX) throw new Refusal('unauthenticated', WRONG_CREDENTIALS);
    const session = this.#unusedSession();
    const { entry } = session;
    let secretKey: Uint8Array | null = null;
    // The secret key is the user's password. Without a good signature the login has none, and fails like any other.
    const passwordOf = (itsTenant: string, user: string): Uint8Array | null => {
      secretKey = socket.model.parts.secretKeysOf(itsTenant, user).find((stored) => credentials.isSignedWith(stored)) ?? secretKey;
      return secretKey;
    };
    this.isLoggingIn = true;
    socket.hold();
    const outcome = yield* wait<LoginOutcome>((resume) =>
      entry.withProof({ userName: accessKey === '' ? null : accessKey, tenant, clientId }, passwordOf, resume),
    );
    this.isLoggingIn = false;
    socket.release();
    if ('refusal' in outcome) throw refusalOf(accessKey, outcome);
    assert(entry.account !== null, 'a login that succeeds has an account');
    const refused = entry.enter(null, clientId || authorityOf(socket.peer.address, socket.peer.port));
    if (refused !== null) throw notAdmitted(refused);
    session.namespace = credentials.isInNames ? (tenant ?? '') : '';
    session.connection.software = credentials.software;
    this.#admitted.set(key, { session, secretKey });
    socket.onLoggedIn();
    return session;
  }

  #unusedSession(): Session {
    const { sessions } = this;
    if (sessions[0].isClosed) throw new Refusal('unavailable', 'the connection is closed');
    const unused = sessions.find(({ entry }) => entry.identity === null);
    if (unused !== undefined) return unused;
    const added = sessions.length < SESSIONS_MAX ? this.#openCompanion() : null;
    if (added === null) throw new Refusal('busy', `a connection can serve at most ${SESSIONS_MAX} users and namespaces`);
    sessions.push(added);
    return added;
  }
}

/** Java's producers retry after SERVICE_NOT_AVAILABLE. Only newer ones do so after SYSTEM_BUSY. */
function notAdmitted({ refusal, isTemporary }: LoginRefusal): Refusal {
  return new Refusal(isTemporary === true ? 'unavailable' : 'forbidden', `the client is not admitted: ${refusal}`);
}

function refusalOf(accessKey: string, refused: LoginRefusal): Refusal {
  if (refused.isTemporary === true) return notAdmitted(refused);
  if (accessKey === '') return new Refusal('unauthenticated', `this broker needs an access key and a secret key (${refused.refusal})`);
  return new Refusal(
    'unauthenticated',
    `the login failed: ${refused.refusal}; RocketMQ clients need a user that was added with --secret-key`,
  );
}
