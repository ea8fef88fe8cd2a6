import type { AuthExchange, ConnectFacts, ExchangeStep, Identity, RefusalKind } from '../../auth/ports.js';
import type { ShardContext } from '../../broker/context.js';
import { enterByIdentity, enterByOrigin } from '../../broker/flow/entry.js';
import { chooseTenant } from '../../broker/tenants/tenant-choice.js';
import { AUTHENTICATION, OF_KAFKA } from '../../telemetry/metrics/refusals.js';
import type { KafkaConnection } from './connection.js';

/*
  Who a connection is. By SASL, where the client begins with it (KIP-43, KIP-152):

    SaslHandshake(mechanism) --> SaslAuthenticate(bytes) --> ... --> let in | refused

  or else with its first other request: by the certificate that it showed, or as nobody, where the listener lets in clients that say nothing. It may say
  who it is again at any time, as the same user (KIP-368).
*/

export type Outcome =
  /** The mechanism's next word, and whether it was the last one. */
  { readonly bytes: Uint8Array; readonly isIn: boolean } | { readonly refusal: string };

const PLAIN = 'PLAIN';
/** A signed token instead of a password (RFC 7628, KIP-255). */
const BEARER = 'OAUTHBEARER';
/** RFC 7628 §3.1 and RFC 5801 §4: no channel binding, and an optional authorization identity in which `,` and `=` are escaped. */
const GS2_HEADER = /^[ny],(?:a=((?:[^,=]|=2C|=3D)+))?,$/;
/** The name of the scheme is case-insensitive (RFC 7628 §4). */
const TOKEN_HEAD = /^auth=bearer +/i;
const SEPARATOR = '\x01';
/** What a client hears of a token that is not taken; it answers with one byte, and then hears that it failed. */
const BAD_TOKEN: Uint8Array = Buffer.from('{"status":"invalid_token"}');
const NO_BYTES = new Uint8Array(0);
const WRONG: Outcome = { refusal: 'bad user name or password' };

/** What a client hears: which of the two was wrong is nobody's business. */
const SENTENCES: Partial<Record<RefusalKind, string>> = {
  'bad-credentials': 'bad user name or password',
  'not-authorized': 'not authorized',
};

/** Mechanisms of a listener. */
export function mechanismsOf({ authenticator }: ShardContext, listener: string): readonly string[] {
  return [PLAIN, ...authenticator.methodsOf(listener), BEARER];
}

/** How far one connection is with it. */
export class Login {
  /** What follows are the mechanism's bytes, without Kafka's headers. */
  isBare = false;
  /** That was agreed on; null: none. */
  #mechanism: string | null = null;
  #exchange: AuthExchange | null = null;
  /** Why its token was not taken. */
  #refusal: Outcome | null = null;
  #abandon: () => void = () => {};

  /** @param mechanism null: it wants one that is not offered. */
  begin(mechanism: string | null, isBare: boolean): void {
    this.abandon();
    this.#mechanism = mechanism;
    this.#refusal = null;
    this.isBare = mechanism !== null && isBare;
  }

  /** What the client says by its mechanism. */
  step(context: ShardContext, connection: KafkaConnection, clientId: string, bytes: Uint8Array, done: (outcome: Outcome) => void): void {
    if (this.#mechanism === null) {
      done({ refusal: 'SaslHandshake must be sent first' });
      return;
    }
    if (this.#mechanism === PLAIN) {
      const said = readPlain(bytes);
      if (said === null) done(WRONG);
      else this.#ask(context, connection, { clientId, ...said }, done);
      return;
    }
    if (this.#mechanism === BEARER) {
      const said = readBearer(bytes);
      if (this.#refusal !== null) done(this.#refusal);
      else if (said === null) done({ refusal: 'no token' });
      else
        this.#ask(context, connection, { clientId, ...said }, (outcome) => {
          if ('refusal' in outcome) this.#refusal = outcome;
          done('refusal' in outcome ? { bytes: BAD_TOKEN, isIn: false } : outcome);
        });
      return;
    }
    if (this.#exchange === null) {
      const facts = factsOf(context, connection, { clientId, userName: null, password: null });
      if (typeof facts === 'string') {
        done(refuse(context, connection, clientId, '', { why: 'not-authorized', sentence: facts }, facts));
        return;
      }
      this.#exchange = context.authenticator.beginExchange(this.#mechanism, facts);
    }
    const exchange = this.#exchange;
    exchange.step(bytes, (step: ExchangeStep) => {
      if (this.#exchange !== exchange) return; // It was abandoned.
      if (step.kind === 'continue') {
        done({ bytes: step.data, isIn: false });
        return;
      }
      this.#exchange = null;
      if (step.kind === 'admitted') done(letIn(context, connection, step.identity, step.data));
      else done(refuse(context, connection, clientId, '', step));
    });
  }

  /** Without a word of SASL. */
  withoutWords(context: ShardContext, connection: KafkaConnection, clientId: string, done: (outcome: Outcome) => void): void {
    this.#ask(context, connection, { clientId, userName: null, password: null }, done);
  }

  /** The connection goes. */
  abandon(): void {
    this.#exchange?.abandon();
    this.#exchange = null;
    this.#abandon();
    this.#abandon = () => {};
  }

  #ask(context: ShardContext, connection: KafkaConnection, said: Said, done: (outcome: Outcome) => void): void {
    const facts = factsOf(context, connection, said);
    if (typeof facts === 'string') {
      done(refuse(context, connection, said.clientId, said.userName ?? '', { why: 'not-authorized', sentence: facts }, facts));
      return;
    }
    let isAnswered = false;
    const ticket = context.authenticator.authenticate(facts, (verdict) => {
      isAnswered = true;
      this.#abandon = () => {};
      if (verdict.kind === 'admitted') done(letIn(context, connection, verdict.identity, NO_BYTES));
      else done(refuse(context, connection, facts.clientId, facts.userName ?? '', verdict));
    });
    if (!isAnswered) this.#abandon = () => context.authenticator.abandon(ticket);
  }
}

type Said = Pick<ConnectFacts, 'clientId' | 'userName' | 'password'>;

/** RFC 4616: `[authzid] NUL authcid NUL passwd`. Nobody can be somebody else. */
function readPlain(bytes: Uint8Array): Omit<Said, 'clientId'> | null {
  const first = bytes.indexOf(0);
  const second = bytes.indexOf(0, first + 1);
  if (first < 0 || second < 0 || bytes.indexOf(0, second + 1) >= 0) return null;
  const wanted = Buffer.from(bytes.subarray(0, first)).toString();
  const userName = Buffer.from(bytes.subarray(first + 1, second)).toString();
  if (userName === '' || (wanted !== '' && wanted !== userName)) return null;
  return { userName, password: Uint8Array.from(bytes.subarray(second + 1)) };
}

/**
 * RFC 7628 §3.1: a GS2 header and then pairs, each between bytes of 1: `auth=Bearer <token>`. An authorization identity counts as the
 * user name, so the source refuses it unless the token belongs to that user.
 */
function readBearer(bytes: Uint8Array): Omit<Said, 'clientId'> | null {
  const [head, ...pairs] = Buffer.from(bytes).toString().split(SEPARATOR);
  const header = GS2_HEADER.exec(head);
  const auth = pairs.find((pair) => TOKEN_HEAD.test(pair));
  if (header === null || auth === undefined) return null;
  const userName = header.at(1)?.replaceAll('=2C', ',').replaceAll('=3D', '=') ?? null;
  return { userName, password: Buffer.from(auth.replace(TOKEN_HEAD, '')) };
}

/** @returns the reason for a refusal if the client cannot enter the tenant that it names. */
function factsOf(context: ShardContext, connection: KafkaConnection, { clientId, userName, password }: Said): ConnectFacts | string {
  const origin = context.originOf(connection.id);
  const choice = chooseTenant(context.tenants.facts, { clientId, username: userName, tenant: null }, origin);
  return typeof choice === 'string' ? choice : { ...origin, protocol: 'kafka', ...choice, password };
}

function letIn(context: ShardContext, connection: KafkaConnection, identity: Identity, bytes: Uint8Array): Outcome {
  const { tenant, clientId, user, address } = identity;
  const before = connection.identity;
  if (before !== null && (before.user !== user || before.tenant !== tenant))
    return { refusal: 're-authentication must not change the user' };
  const ban = context.bans.banOf(tenant, clientId, user, address, context.nowMs);
  if (ban !== null) {
    context.accessEvents.refused({ what: 'ban', why: ban.reason, tenant, clientId, user, address });
    context.turnedAway.note('refused', identity, 'banned', context.nowMs);
    return { refusal: 'banned' };
  }
  if (before === null) {
    const itsTenant = context.tenantOf(tenant);
    const excess =
      enterByOrigin(context, connection, context.originOf(connection.id)) ?? enterByIdentity(context, connection, itsTenant, identity);
    if (excess !== null) {
      context.turnedAway.note('refused', identity, excess.sentence, context.nowMs);
      return { refusal: excess.sentence };
    }
    connection.tenant = itsTenant;
    connection.observe(context);
    context.recentEvents.noteClient(identity, 'connected', `Kafka, from ${address}`, context.nowMs);
  }
  context.counts[AUTHENTICATION.admitted + OF_KAFKA] += 1;
  connection.identity = identity;
  connection.expiresAtMs = identity.expiresAtMs;
  connection.phase = 'connected';
  context.authenticator.keep(connection.id, identity);
  return { bytes, isIn: true };
}

function refuse(
  context: ShardContext,
  connection: KafkaConnection,
  clientId: string,
  user: string,
  { why, sentence }: { readonly why: RefusalKind; readonly sentence: string },
  refusal: string = SENTENCES[why] ?? sentence,
): Outcome {
  const { tenantName: tenant, address, id } = connection;
  context.counts[AUTHENTICATION[why] + OF_KAFKA] += 1;
  context.accessEvents.refused({ what: 'authentication', why, tenant, clientId, user, address });
  context.turnedAway.note('refused', { tenant, clientId, user, address }, sentence, context.nowMs);
  context.log.debug('client.not-admitted', sentence, { connection: id, protocol: 'kafka', why, client: clientId, user, address });
  return { refusal };
}
