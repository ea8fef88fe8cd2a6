import {
  type AuthExchange,
  type ConnectFacts,
  type Identity,
  isTemporary,
  isUnverified,
  type Origin,
  type RefusedVerdict,
  sentenceForClient,
} from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import { PROTOCOLS, type ProtocolName } from '../../base/protocols.js';
import type { RefusalLog } from '../../base/refusal-log.js';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import { authenticationSlot } from '../../telemetry/metrics/protocol-slots.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ShardContext } from '../topics/context.js';
import { enterByIdentity, enterByOrigin } from '../topics/gate/connections.js';
import { takeAccount } from '../topics/sessions/entry-checks.js';
import { chooseTenant } from '../topics/tenants/tenant-choice.js';
import { ConnectionEntry } from './deferred-entry.js';
import type { DeferredEntry, Login, LoginOutcome, LoginRefusal } from './ports.js';
import { BAD_TOKEN, BEARER, type Credentials, PLAIN, readBearer, readPlain } from './sasl-messages.js';

type Done = (outcome: LoginOutcome) => void;

type Refused = Omit<RefusedVerdict, 'kind'>;

const PROVER_LENGTH_MAX = 256;
const NO_BYTES = new Uint8Array(0);
const NO_CREDENTIALS: Credentials = { userName: null, password: null };
const UNCHECKED: Refused = { why: 'bad-credentials', sentence: 'no authentication source knows this client' };
const WRONG_CREDENTIALS = 'bad user name or password';

export class ConnectionLogin implements Login {
  mechanism: string | null = null;
  readonly #context: ShardContext;
  readonly #protocol: ProtocolName;
  readonly #connection: Connection;
  readonly #refusalLog: RefusalLog;
  /** The exchange of a mechanism with several steps, such as SCRAM. */
  #exchange: AuthExchange | null = null;
  /** Why the client's token was refused. It is told with the client's next message. */
  #tokenRefusal: LoginOutcome | null = null;
  /** A deferred entry may log in after its socket has closed, when the transport no longer knows the address. */
  #keptOrigin: Origin | null = null;
  #abandonCheck: (() => void) | null = null;

  constructor(context: ShardContext, protocol: ProtocolName, connection: Connection, refusalLog: RefusalLog) {
    this.#context = context;
    this.#protocol = protocol;
    this.#connection = connection;
    this.#refusalLog = refusalLog;
  }

  get mechanisms(): readonly string[] {
    const { listener } = this.#context.access.originOf(this.#connection.id);
    return [PLAIN, ...this.#context.access.authenticator.methodsOf(listener), BEARER];
  }

  begin(mechanism: string): boolean {
    this.abandon();
    this.mechanism = this.mechanisms.includes(mechanism) ? mechanism : null;
    this.#tokenRefusal = null;
    if (this.mechanism === null) this.#logRefusal('', `the listener does not offer the SASL mechanism ${JSON.stringify(mechanism)}`);
    return this.mechanism !== null;
  }

  step(clientId: string, bytes: Uint8Array, done: Done): void {
    assert(this.mechanism !== null, 'a mechanism is chosen before its first message');
    if (this.mechanism === PLAIN) this.#stepPlain(clientId, bytes, done);
    else if (this.mechanism === BEARER) this.#stepBearer(clientId, bytes, done);
    else this.#stepExchange(this.mechanism, clientId, bytes, done);
  }

  withoutSasl(clientId: string, done: Done): void {
    this.#check(clientId, NO_CREDENTIALS, done);
  }

  abandon(): void {
    this.#exchange?.abandon();
    this.#exchange = null;
    this.#abandonCheck?.();
    this.#abandonCheck = null;
  }

  deferEntry(): DeferredEntry {
    this.#keptOrigin = this.#origin;
    return new ConnectionEntry(this.#context, this.#connection, {
      withPassword: (userName, password, done) => this.#check('', { userName, password }, done),
      withProof: ({ userName, tenant, clientId }, passwordOf, done) => {
        const facts = this.#factsOf('', { userName, password: null }, tenant);
        if ('refusal' in facts) done(facts);
        else
          this.#authenticate(
            {
              ...facts,
              prover: clientId.slice(0, PROVER_LENGTH_MAX),
              password: facts.userName === null ? null : passwordOf(facts.tenant, facts.userName),
            },
            done,
          );
      },
      isBanned: (identity) => this.#isBanned(identity),
      noteRefusal: (userName, sentence) => void this.#refuse('', userName, { why: 'bad-credentials', sentence }),
      enter: (identity) => this.#enter(identity),
    });
  }

  get #origin(): Origin {
    return this.#keptOrigin ?? this.#context.access.originOf(this.#connection.id);
  }

  #stepPlain(clientId: string, bytes: Uint8Array, done: Done): void {
    const credentials = readPlain(bytes);
    if (credentials === null) done({ refusal: WRONG_CREDENTIALS });
    else this.#check(clientId, credentials, done);
  }

  #stepBearer(clientId: string, bytes: Uint8Array, done: Done): void {
    const credentials = readBearer(bytes);
    if (this.#tokenRefusal !== null) done(this.#tokenRefusal);
    else if (credentials === null) done({ refusal: 'no token' });
    else
      this.#check(clientId, credentials, (outcome) => {
        const isBadToken = 'refusal' in outcome && outcome.isTemporary !== true;
        if (isBadToken) this.#tokenRefusal = outcome;
        done(isBadToken ? { bytes: BAD_TOKEN, isIn: false } : outcome);
      });
  }

  #stepExchange(mechanism: string, clientId: string, bytes: Uint8Array, done: Done): void {
    if (this.#exchange === null) {
      const facts = this.#factsOf(clientId, NO_CREDENTIALS);
      if ('refusal' in facts) {
        done(facts);
        return;
      }
      this.#exchange = this.#context.access.authenticator.beginExchange(mechanism, facts);
    }
    const exchange = this.#exchange;
    exchange.step(bytes, (step) => {
      if (this.#exchange !== exchange) return; // The exchange was abandoned.
      if (step.kind === 'continue') {
        done({ bytes: step.data, isIn: false });
        return;
      }
      this.#exchange = null;
      done(step.kind === 'admitted' ? this.#admit(step.identity, step.data) : this.#refuse(clientId, '', step));
    });
  }

  #check(clientId: string, credentials: Credentials, done: Done): void {
    const facts = this.#factsOf(clientId, credentials);
    if ('refusal' in facts) done(facts);
    else this.#authenticate(facts, done);
  }

  #authenticate(facts: ConnectFacts, done: Done): void {
    const { authenticator } = this.#context.access;
    let isAnswered = false;
    const ticket = authenticator.authenticate(facts, (verdict) => {
      isAnswered = true;
      this.#abandonCheck = null;
      const refuse = (refused: Refused): void => done(this.#refuse(facts.clientId, facts.userName ?? '', refused));
      if (verdict.kind === 'refused') refuse(verdict);
      else if (this.#connection.deferred !== null && facts.password !== null && verdict.identity.source === '') refuse(UNCHECKED);
      else done(this.#admit(verdict.identity, NO_BYTES));
    });
    if (!isAnswered) this.#abandonCheck = () => authenticator.abandon(ticket);
  }

  /** Refuses a client that cannot enter the tenant that it names. */
  #factsOf(clientId: string, { userName, password }: Credentials, tenant: string | null = null): ConnectFacts | LoginRefusal {
    const origin = this.#origin;
    const choice = chooseTenant(this.#context, { clientId, username: userName, tenant }, origin);
    if (typeof choice !== 'string') return { ...origin, protocol: this.#protocol, ...choice, password };
    this.#refuse(clientId, userName ?? '', { why: 'not-authorized', sentence: choice });
    return { refusal: choice };
  }

  #admit(identity: Identity, bytes: Uint8Array): LoginOutcome {
    const context = this.#context;
    const connection = this.#connection;
    const before = connection.deferred?.account ?? connection.identity;
    if (before !== null && (before.user !== identity.user || before.tenant !== identity.tenant))
      return { refusal: 're-authentication must not change the user' };
    if (connection.deferred !== null) {
      takeAccount(context, connection, identity);
      return { bytes, isIn: true };
    }
    const refusal = this.#enter(identity);
    if (refusal !== null) return refusal;
    context.access.authenticator.keep(connection.id, identity);
    return { bytes, isIn: true };
  }

  #isBanned(identity: Identity): boolean {
    const context = this.#context;
    if (context.gate.refuseIfBanned(identity) === null) return false;
    context.observers.turnedAway.note('refused', identity, 'banned', context.nowMs);
    this.#logRefusal(identity.user, 'the client, its user or its address is banned');
    return true;
  }

  /** Applies bans, the limits of anonymous access, and quotas. @returns why the client is refused, or null if it is connected now. */
  #enter(identity: Identity): LoginRefusal | null {
    const context = this.#context;
    const connection = this.#connection;
    if (this.#isBanned(identity)) return { refusal: 'banned' };
    // A deferred entry chooses its tenant after the login, and anonymous access may have ended in between.
    const sentence = isUnverified(identity) ? context.access.authenticator.whyUnwelcome(this.#origin, identity) : null;
    if (sentence !== null) return this.#refuse(identity.clientId, identity.user, { why: 'not-authorized', sentence, isPublic: true });
    if (connection.identity === null) {
      const itsTenant = context.tenantOf(identity.tenant);
      const excess = enterByOrigin(context, connection, this.#origin) ?? enterByIdentity(context, connection, itsTenant, identity);
      if (excess !== null) {
        context.observers.turnedAway.note('refused', identity, excess.sentence, context.nowMs);
        this.#logRefusal(identity.user, excess.sentence);
        return { refusal: excess.sentence, isTemporary: true };
      }
      connection.tenant = itsTenant;
      connection.observe(context.observers.rates, context.clock);
      context.observers.recentEvents.noteClient(
        identity,
        'connected',
        `${PROTOCOLS[this.#protocol].title}, from ${identity.address}`,
        context.nowMs,
      );
    }
    context.counts[authenticationSlot(this.#protocol, 'admitted')] += 1;
    connection.identity = identity;
    connection.expiresAtMs = identity.expiresAtMs;
    connection.phase = 'connected';
    return null;
  }

  #refuse(clientId: string, user: string, refused: Refused): LoginRefusal {
    const { why, sentence } = refused;
    const context = this.#context;
    const protocol = this.#protocol;
    const { id, identity } = this.#connection;
    const tenant = identity?.tenant ?? DEFAULT_TENANT;
    const { address } = this.#origin;
    context.counts[authenticationSlot(protocol, why)] += 1;
    context.access.accessEvents.refused({ what: 'authentication', why, tenant, clientId, user, address });
    context.observers.turnedAway.note('refused', { tenant, clientId, user, address }, sentence, context.nowMs);
    context.log.debug('client.not-admitted', sentence, { connection: id, protocol, why, client: clientId, user, address });
    this.#logRefusal(user, sentence);
    return { refusal: sentenceForClient(refused), isTemporary: isTemporary(refused) };
  }

  #logRefusal(user: string, sentence: string): void {
    const { address, listener } = this.#origin;
    this.#refusalLog.info('login.refused', `a login was refused: ${sentence}`, { listener, address, user });
  }
}
