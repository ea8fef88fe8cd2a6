import { faultOfUserName } from '../../../base/access-actions.js';
import { rolesField } from '../../../base/client-roles.js';
import { digestBytesOf, parseScramKeys, SCRAM_MECHANISMS, type ScramMechanism, scramKeysText } from '../../../base/scram-keys.js';
import { withoutSecretKey } from '../../../base/secret-keys.js';
import { type Task, wait } from '../../../base/task.js';
import { type CatalogueCommand, type CatalogueReader, reachesOtherTenants, recordPages } from '../../../metadata/ports.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { ALTER_USER_SCRAM_CREDENTIALS, DESCRIBE_USER_SCRAM_CREDENTIALS } from '../messages/access.js';
import { isSuperuser, nameOf } from '../rights.js';
import { type Exchange, type Route, route } from '../route.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';

/*
  Passwords of users, as Kafka's admin clients set them: they send what SCRAM makes of one, and never the password itself (KIP-554).

  The keys are kept as those that robust-ctl makes. They verify a password that is said in clear, too, by PLAIN or MQTT: so a user has the new password
  everywhere, but for the other mechanism, whose keys stay until they are set or deleted as well. Who has lost the last keys has no password at all.
*/

/** As Kafka's ScramMechanism counts them. */
const MECHANISMS: readonly (ScramMechanism | undefined)[] = [undefined, ...SCRAM_MECHANISMS];
const ITERATIONS_MIN = 4096;
const ITERATIONS_MAX = 16_384;

const NOT_ALLOWED = 'only superusers can describe and change SCRAM credentials';

type AlterRequest = RequestOf<typeof ALTER_USER_SCRAM_CREDENTIALS>;
type DescribeRequest = RequestOf<typeof DESCRIBE_USER_SCRAM_CREDENTIALS>;
type Altered = ResponseOf<typeof ALTER_USER_SCRAM_CREDENTIALS>;
type Described = ResponseOf<typeof DESCRIBE_USER_SCRAM_CREDENTIALS>;
type Upsertion = AlterRequest['upsertions'][number];

interface KnownKeys {
  readonly mechanism: number;
  readonly iterations: number;
}

function keysOf(texts: readonly string[]): KnownKeys[] {
  const keys = texts.map(parseScramKeys).filter((known) => known !== null);
  return keys.map(({ mechanism, iterations }) => ({ mechanism: MECHANISMS.indexOf(mechanism), iterations }));
}

export const describeScramRoute: Route = route(DESCRIBE_USER_SCRAM_CREDENTIALS, (request, exchange) =>
  answerInSlices(exchange, describeUsers(request, exchange)),
);

function* describeUsers({ users }: DescribeRequest, { kafka, client, version }: Exchange<Described>): Task<Described> {
  if (!isSuperuser(client))
    return { throttleTimeMs: 0, errorCode: ERROR.clusterAuthorizationFailed, errorMessage: NOT_ALLOWED, results: [] };
  const { reader } = kafka.catalogue;
  const { tenantName: tenant } = client;
  const results = encodedList(DESCRIBE_USER_SCRAM_CREDENTIALS, DESCRIBE_USER_SCRAM_CREDENTIALS.definition.response.results, version);
  if (users === null || users.length === 0)
    for (const page of recordPages(reader, 'user', tenant))
      for (const { name, scram } of page) {
        const credentialInfos = keysOf(scram);
        if (credentialInfos.length > 0) results.add({ user: name, errorCode: ERROR.none, errorMessage: null, credentialInfos });
        yield;
      }
  const isRepeated = new Map<string, boolean>();
  for (const { name } of users ?? []) {
    isRepeated.set(name, isRepeated.has(name));
    yield;
  }
  for (const [user, isTwice] of isRepeated) {
    const credentialInfos = isTwice ? [] : keysOf(reader.get('user', { tenant, name: user })?.scram ?? []);
    if (isTwice)
      results.add({ user, errorCode: ERROR.duplicateResource, errorMessage: 'the request names the user more than once', credentialInfos });
    else if (credentialInfos.length === 0)
      results.add({ user, errorCode: ERROR.resourceNotFound, errorMessage: 'the user has no SCRAM credentials', credentialInfos });
    else results.add({ user, errorCode: ERROR.none, errorMessage: null, credentialInfos });
    yield;
  }
  return { throttleTimeMs: 0, errorCode: ERROR.none, errorMessage: null, results };
}

interface Fault {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

/** It is served like a description, so that it does not overtake one on its connection. */
export const alterScramRoute: Route = route(ALTER_USER_SCRAM_CREDENTIALS, (request, exchange) =>
  answerInSlices(exchange, alterUsers(request, exchange)),
);

function* alterUsers(request: AlterRequest, { kafka, client }: Exchange<Altered>): Task<Altered> {
  const users = [...request.deletions, ...request.upsertions].map(({ name }) => name);
  const names = [...new Set(users)];
  const planned = names.map((name): CatalogueCommand | Fault => {
    if (!isSuperuser(client)) return { errorCode: ERROR.clusterAuthorizationFailed, errorMessage: NOT_ALLOWED };
    // Kafka wants one change of each user in a request, and so do its tools.
    if (users.indexOf(name) !== users.lastIndexOf(name))
      return { errorCode: ERROR.duplicateResource, errorMessage: 'the request names the user more than once' };
    return commandFor(kafka.catalogue.reader, client, name, request);
  });
  const commands = planned.filter((each) => 'kind' in each);
  const change = (done: (faults: readonly (string | null)[]) => void): void => kafka.catalogue.change(commands, nameOf(client), done);
  const left = commands.length === 0 ? [] : [...(yield* wait(change))];
  const results = planned.map((each, at) => {
    if ('errorCode' in each) return { user: names[at], ...each };
    const errorMessage = left.shift() ?? null;
    return { user: names[at], errorCode: errorMessage === null ? ERROR.none : ERROR.unacceptableCredential, errorMessage };
  });
  return { throttleTimeMs: 0, results };
}

function commandFor(
  reader: CatalogueReader,
  { tenantName: tenant }: Client,
  name: string,
  request: AlterRequest,
): CatalogueCommand | Fault {
  if (reachesOtherTenants(reader, tenant, name))
    return { errorCode: ERROR.clusterAuthorizationFailed, errorMessage: 'the user has tags or permissions that reach other tenants' };
  const known = reader.get('user', { tenant, name });
  const upsertion = request.upsertions.find((each) => each.name === name);
  const mechanism = MECHANISMS[(upsertion ?? request.deletions.find((each) => each.name === name))?.mechanism ?? 0];
  if (mechanism === undefined) return { errorCode: ERROR.unsupportedSaslMechanism, errorMessage: 'unknown SCRAM mechanism' };
  const own = `${mechanism}$`;
  const before = withoutSecretKey(known?.scram ?? []); // It is the old password.
  const others = before.filter((text) => !text.startsWith(own));
  const expected = known?.revision ?? 0;
  if (upsertion !== undefined) {
    const fault = faultOf(upsertion, digestBytesOf(mechanism));
    if (fault !== null) return { errorCode: ERROR.unacceptableCredential, errorMessage: fault };
    const keys = scramKeysText(mechanism, upsertion.saltedPassword, upsertion.salt, upsertion.iterations);
    const { isSuperuser: isSuper = false, comment = '' } = known ?? {};
    return {
      kind: 'put-user',
      value: { tenant, name, passwordHash: keys, isSuperuser: isSuper, comment, scram: [...others, keys], ...rolesField(known?.roles) },
      expected,
    };
  }
  if (known === null || others.length === before.length)
    return { errorCode: ERROR.resourceNotFound, errorMessage: 'the user has no credentials for this mechanism' };
  const { passwordHash, isSuperuser: isSuper, comment } = known;
  // A password that these keys verified is that of the others now.
  const isOver = others.length === 0 || passwordHash.startsWith(own);
  const value = {
    tenant,
    name,
    passwordHash: isOver ? (others.at(0) ?? '') : passwordHash,
    isSuperuser: isSuper,
    comment,
    scram: others,
    ...rolesField(known.roles),
  };
  return { kind: 'put-user', value, expected };
}

function faultOf({ name, iterations, salt, saltedPassword }: Upsertion, bytes: number): string | null {
  if (name === '') return 'the user name must not be empty';
  const fault = faultOfUserName(name);
  if (fault !== null) return fault;
  if (iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX) return `iterations must be from ${ITERATIONS_MIN} to ${ITERATIONS_MAX}`;
  return salt.length > 0 && saltedPassword.length === bytes ? null : 'the salt or the salted password is invalid for this mechanism';
}
