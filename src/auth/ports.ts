import { AMQP_ACTIONS, type AmqpAction, type NamedAction, type TopicAction } from '../base/access-actions.js';
import type { ProtocolName } from '../base/protocols.js';
import type { StoredAclRule } from '../metadata/ports.js';
import { UNVERIFIED_SOURCE } from '../settings/auth-chain.js';

/*
  What protocols and the runtime see of authentication and authorization. Nothing here names a protocol's packets.

    CONNECT --> facts --> Authenticator (asks the chain of sources, on another thread) --> Verdict: an Identity, or why not
    Identity --> RightsBook (on the shard: rules of the catalogue and those the source gave) --> Rights, asked for each topic once
*/

/** The user of a client that gave no name, where anonymous clients are allowed. */
export const ANONYMOUS = '';
/** The source that checks passwords against the users of the catalogue. */
export const USERS_SOURCE = 'users';
/** The name and password to which RabbitMQ's clients default. */
export const GUEST = 'guest';

/** What a verified client certificate says. */
export interface CertificateIdentity {
  /** The name that the listener takes from it (its `identity_from`); empty if there is none. */
  readonly name: string;
  readonly commonName: string;
  /** Names in the certificate, with their kinds: `DNS:a.example`, `URI:spiffe://x`. */
  readonly alternativeNames: readonly string[];
  /** SHA-256 of the certificate, upper-case hex without colons. */
  readonly fingerprint: string;
  readonly serial: string;
  /** Milliseconds since the epoch. */
  readonly notAfterMs: number;
}

/** What is known of a connection before anybody looked at its CONNECT. */
export interface Origin {
  /** Name in the settings: `mqtt.tcp`, `mqtt.tls`, or that of a further listener. */
  readonly listener: string;
  /** Address of the client, also behind a proxy that says so. Empty for a unix socket. */
  readonly address: string;
  readonly port: number;
  readonly isEncrypted: boolean;
  /** Null: none was shown, or none was asked for. */
  readonly certificate: CertificateIdentity | null;
  /** Identity of TLS with a pre-shared key; empty: none. */
  readonly pskIdentity: string;
  /** The name of the certificate or pre-shared key counts even if the client sends another user name. */
  readonly ignoresUserName?: boolean;
  /** Tenant of the client certificate, or else of the listener; empty: the default tenant. */
  readonly tenant: string;
  /**
   * `certificate`: the certificate names `tenant`, so the connection can enter no other. `client`: certificates and pre-shared keys of
   * this listener are valid in any tenant that the client names. Absent: they are valid in `tenant` only.
   */
  readonly tenantFrom?: 'certificate' | 'client';
  /** The origin of the web page that opened the WebSocket, if it is neither local nor listed by the listener. */
  readonly foreignOrigin?: string;
  /** An HTTP proxy has forwarded the request, and no trusted one says that the client is on this machine. */
  readonly isRemoteBehindProxy?: boolean;
  /** Identity of a connection of this node to itself, by a bridge. It needs no login. */
  readonly internal?: Identity;
}

/** A login: the client, and its credentials. */
export interface ConnectFacts extends Origin {
  readonly protocol: ProtocolName;
  readonly tenant: string;
  /** The client chose a tenant other than that of its origin. Only a credential that is bound to this tenant lets it in. */
  readonly namesOtherTenant?: boolean;
  /** Empty: none yet. */
  readonly clientId: string;
  /** Null: none was given. The tenant's name is taken out already. */
  readonly userName: string | null;
  /** Null: none was given. */
  readonly password: Uint8Array | null;
  /** The name of a client that has signed its request. Then `password` is the stored one if the signature is right, and otherwise null. */
  readonly prover?: string;
  /** The login is small, and its client might not try again after a refusal. So it may be held for up to `auth.mqtt_wait_max`. */
  readonly mayBeHeld?: boolean;
}

/** A rule of access as it is judged: by its order, and of equal ones the first in the list. Those of sources have no name. */
export type AccessRule = Omit<StoredAclRule, 'tenant' | 'name'>;

/** What may wait in the log for a session without its client. */
export interface QueueLimits {
  readonly queueMessagesMax: number;
  readonly queueBytesMax: number;
}

/** The identity of a connection while it lasts. */
export interface Identity {
  readonly tenant: string;
  /** ANONYMOUS: it gave no name. With the tenant it is the principal: a session belongs to the one that opened it. */
  readonly user: string;
  readonly clientId: string;
  readonly address: string;
  /** Can do anything that a client can do. */
  readonly isSuperuser: boolean;
  /** Which source let it in: its name in the settings; empty for an anonymous client. */
  readonly source: string;
  /** Milliseconds since the epoch when it must be let go; 0: never. */
  readonly expiresAtMs: number;
  /** What the source itself allows and forbids, looked at before the rules of the catalogue; null: it says nothing. */
  readonly rules: readonly AccessRule[] | null;
  /** The roles that its source gave; absent if none. `RightsBook.rolesOf` adds those of the catalogue's user. */
  readonly roles?: readonly string[];
  /** The user is `guest`, and a proxy has forwarded its connection, so a loopback `address` does not make it local. */
  readonly isForwardedGuest?: true;
  /** Instead of those for all sessions. */
  readonly queueLimits?: QueueLimits;
  /** The user who logged in; see `identityIn`. Only AMQP may set it, because it leaves the checks of vhost permissions to the protocol. */
  readonly account?: { readonly tenant: string; readonly user: string };
  /** The identity with which an MQTT client has logged in at another tenant; see `visitorIn`. */
  readonly loggedInAs?: Omit<Identity, 'loggedInAs'>;
}

/**
 * The identity of a client that has logged in and now enters a tenant. A user of another tenant is named `tenant@user` there, so that it
 * is not taken for a namesake. It is no superuser there, and the rules and roles of its source stay behind.
 */
export function identityIn(tenant: string, loggedIn: Identity, clientId: string): Identity {
  const { user } = loggedIn;
  if (tenant === loggedIn.tenant) return { ...loggedIn, clientId, account: { tenant, user } };
  const visitor = { ...withoutRoles(loggedIn), tenant, clientId, isSuperuser: false, rules: null };
  if (user === ANONYMOUS) return { ...visitor, account: { tenant, user } };
  return { ...visitor, user: `${loggedIn.tenant}@${user}`, account: { tenant: loggedIn.tenant, user } };
}

/** Like `identityIn`, for an MQTT client in another tenant than its user's. Its rights include the checks of its vhost permission. */
export function visitorIn(tenant: string, loggedInAs: Identity): Identity {
  return {
    ...withoutRoles(loggedInAs),
    tenant,
    user: `${loggedInAs.tenant}@${loggedInAs.user}`,
    isSuperuser: false,
    rules: null,
    loggedInAs,
  };
}

export function withoutRoles({ roles: _, ...identity }: Identity): Identity {
  return identity;
}

export type RefusalKind =
  /** Wrong name or password, or none where one is needed. */
  | 'bad-credentials'
  /** Known, but not let in here. */
  | 'not-authorized'
  | 'banned'
  /** Too many wait for an answer, or this one failed too often. */
  | 'busy'
  /** A source did not answer, and its policy is to refuse then. */
  | 'unavailable'
  /** No such method of enhanced authentication. */
  | 'bad-method';

export interface RefusedVerdict {
  readonly kind: 'refused';
  readonly why: RefusalKind;
  /** The sentence is for the log. The client gets `sentenceForClient`. */
  readonly sentence: string;
  /** The sentence tells nothing about an account, whatever the kind of the refusal. */
  readonly isPublic?: true;
}

/** Whether the client was admitted without a checked credential. */
export function isUnverified({ source }: Identity): boolean {
  return source === '' || source === UNVERIFIED_SOURCE;
}

/** The exact reason of these refusals would tell a client whether the account exists. */
const VAGUE_SENTENCES: Partial<Record<RefusalKind, string>> = {
  'bad-credentials': 'bad user name or password',
  'not-authorized': 'not authorized',
};

export function sentenceForClient({ why, sentence, isPublic }: Omit<RefusedVerdict, 'kind'>): string {
  return isPublic === true ? sentence : (VAGUE_SENTENCES[why] ?? sentence);
}

/** Whether the refusal says nothing about the credentials, so that the client should try them again. */
export function isTemporary({ why }: Pick<RefusedVerdict, 'why'>): boolean {
  return why === 'unavailable' || why === 'busy';
}

export type Verdict = { readonly kind: 'admitted'; readonly identity: Identity } | RefusedVerdict;

/** One step of an enhanced authentication (MQTT 5.0 §4.12, SASL). */
export type ExchangeStep =
  | { readonly kind: 'continue'; readonly data: Uint8Array }
  /** `data` is the mechanism's last word to the client: SCRAM's server signature. */
  | { readonly kind: 'admitted'; readonly identity: Identity; readonly data: Uint8Array }
  | RefusedVerdict;

/** An exchange that was begun. Every step is answered once; `abandon` when the connection goes before that. */
export interface AuthExchange {
  step(data: Uint8Array, done: (step: ExchangeStep) => void): void;
  abandon(): void;
}

/** Lets clients in. On the shard's thread; answers may come in a later turn, and also within the call. Each comes within `auth.answer_within` or soon after, unless the login is held. */
export interface Authenticator {
  /** @returns a ticket for `abandon`. */
  authenticate(facts: ConnectFacts, done: (verdict: Verdict) => void): number;
  /** The connection is gone: `done` is not called. */
  abandon(ticket: number): void;
  /** Whether a client of this origin gets in without credentials. */
  takesAnonymous(origin: Origin): boolean;
  /** Returns why a client that has logged in earlier could not do so in the same way now, or null. Its source is not asked. */
  whyUnwelcome(origin: Origin, identity: Identity): string | null;
  /** Whether a tenant has or had this name, even if it admits no clients. */
  hasTenant(tenant: string): boolean;
  /** Whether the catalogue has this user. Other sources are not asked. */
  hasUser(tenant: string, name: string): boolean;
  /** Whether the broker has, or has had, a user or an authentication source. */
  hasHadCredentials(): boolean;
  /** Methods of enhanced authentication that the listener offers. */
  methodsOf(listener: string): readonly string[];
  beginExchange(method: string, facts: ConnectFacts): AuthExchange;
  /**
   * The client stays connected: from now on `onIdentityChanged` tells when its source says otherwise. Said again, the later identity counts.
   * @param owner of the caller's choice: the number of its connection.
   */
  keep(owner: number, identity: Identity): void;
  /** The connection of `keep` is gone. */
  letGo(owner: number): void;
  /** Set once by the broker. null: the account is gone, or its password is another one now, and the client has to go. */
  onIdentityChanged: (owner: number, now: Identity | null) => void;
}

/** `guarded`: granted, but each topic has to be asked for with `mayReceive`, because a rule forbids part of what the filter matches. */
export type SubscribeAnswer = 'yes' | 'no' | 'guarded';

/** What rules come to, for people. */
export interface Decision {
  /** `guarded` is `partly`. */
  readonly verdict: 'allow' | 'deny' | 'partly';
  /** Names of those that decide, in their order. Empty: no rule is about it. */
  readonly rules: readonly string[];
}

/** What rules say of something that has a name: a stream, a consumer group, a transactional id. */
export interface Ruling {
  /** `closed`: no rule is about it, though there are rules about others of its kind. `open`: there are none of those either. */
  readonly verdict: 'allow' | 'deny' | 'closed' | 'open';
  /** The name of the one that decides; empty: none does. */
  readonly rule: string;
}

/** What one client may do, compiled. Cheap to ask; answers may be remembered while `version` of the book is the same. */
export interface Rights {
  /** No topic is forbidden, whatever is asked. */
  readonly isUnlimited: boolean;
  /** There are rules about MQTT topics in its tenant or from its source. */
  readonly hasTopicRules: boolean;
  mayPublish(topic: string, qos: 0 | 1 | 2, isRetained: boolean): boolean;
  /** A shortcut for `mayPublish` on the UTF-8 bytes of a topic. False decides nothing. */
  allowsAtOnce?(topic: Uint8Array, from: number, to: number, qos: 0 | 1 | 2, isRetained: boolean): boolean;
  /** Whether the vhost permission lets a message enter the stream of its topic. Absent where no permission limits the client. */
  mayStore?(topic: string): boolean;
  /** Whether topic rules allow all that the filters of a stream match, with QoS 1. Asked where no stream rule decides. */
  coversStream(action: TopicAction, filters: readonly string[]): boolean;
  /** The filter without `$share/group/`. */
  maySubscribe(filter: string, qos: 0 | 1 | 2): SubscribeAnswer;
  /** Whether a message of this topic may be delivered: asked for guarded subscriptions. */
  mayReceive(topic: string): boolean;
  /** Likewise for a record that is read from a stream, which need not be the one that its topic goes to now. */
  mayReplay(streamId: number, topic: string): boolean;
  rulingOn(action: NamedAction, name: string): Ruling;
  /** The answer of `mayPublish` or `maySubscribe`, and which rules decide. */
  decide(action: TopicAction, topic: string, qos: 0 | 1 | 2, isRetained: boolean): Decision;
  /** In words: which rule decides, for `robust-ctl explain`. */
  explain(action: TopicAction | 'receive', topic: string, qos: 0 | 1 | 2, isRetained: boolean): string;
}

const OPEN: Ruling = { verdict: 'open', rule: '' };

/** Where there are no rules. */
export const UNLIMITED: Rights = {
  isUnlimited: true,
  hasTopicRules: false,
  mayPublish: () => true,
  coversStream: () => true,
  maySubscribe: () => 'yes',
  mayReceive: () => true,
  mayReplay: () => true,
  rulingOn: () => OPEN,
  decide: () => ({ verdict: 'allow', rules: [] }),
  explain: () => 'there are no rules',
};

/** A stream, as far as access rules need it. */
export interface IndexedStream {
  readonly name: string;
  /** Topic filters that are bound to it. */
  readonly filters: readonly string[];
  readonly origin: 'system' | 'settings' | 'command';
}

/** Which streams there are, and which MQTT topics belong to them. */
export interface StreamIndex {
  /** The stream that a message to the topic goes to, followed by other streams whose records are delivered under that topic. */
  ofTopic(tenant: string, topic: string): readonly IndexedStream[];
  /** Without the stream of retained messages, which has no topics of its own. */
  ofTenant(tenant: string): Iterable<IndexedStream>;
  /** The tenants that have a stream of dead letters or other copies (base/copy-streams.ts). */
  tenantsWithCopies(): ReadonlySet<string>;
  byId(id: number): IndexedStream | undefined;
  /** All topic filters whose messages can be in the stream. */
  filtersOf(stream: IndexedStream): readonly string[];
}

/** Changes of one tenant's rules. A written rule replaces the rule of the same name. */
export interface RuleChanges {
  readonly deleted: readonly string[];
  readonly written: readonly (readonly [name: string, rule: AccessRule])[];
}

/** The rules of all tenants on one shard. */
export interface RightsBook {
  /** Raised by every change of a rule, or of streams that rules depend on. Rights are then compiled again. */
  readonly version: number;
  compile(identity: Identity): Rights;
  /** The roles from the client's source and from the catalogue, sorted. */
  rolesOf(identity: Identity): readonly string[];
  /** See `Permissions`. */
  permissionOf(identity: Identity): VhostPermission | null;
  /** @returns a `compile` for clients of the tenant, as it would be after the changes. No rule is changed. */
  preview(tenant: string, changes: RuleChanges): (identity: Identity) => Rights;
  /** Rights that are compiled until the returned function is called allow nothing in the tenant, except to superusers. */
  close(tenant: string): () => void;
}

export type PermissionRight = 'configure' | 'write' | 'read';

/** The values of the variables in topic permissions. One that is missing stays as it is written. */
export interface TopicVariables {
  readonly username: string;
  readonly vhost: string;
  readonly client_id?: string;
}

/** RabbitMQ's permission of one user in one vhost. */
export interface VhostPermission {
  /** False: the user may not enter the vhost, and nothing is allowed. */
  readonly isGranted: boolean;
  readonly isUnlimited: boolean;
  /** It only narrows what the access rules allow. */
  readonly isOfAnonymous: boolean;
  allows(right: PermissionRight | 'any', name: string): boolean;
  /** Whether `allowsTopic` can be false for this exchange. */
  limitsTopics(right: 'write' | 'read', exchange: string): boolean;
  allowsTopic(right: 'write' | 'read', exchange: string, routingKey: string, variables: TopicVariables): boolean;
}

/** A change of a permission raises the version of the `RightsBook`. */
export interface Permissions {
  /** Null: the client is in its own tenant and has no permission there, or is a superuser. Then the access rules alone decide. */
  of(identity: Identity): VhostPermission | null;
}

/**
 * Whether a client has a right to a queue or an exchange. A rule that denies it always counts. Then the user's permission decides, and
 * without one a rule that allows it. With neither, it is allowed only where no rule limits topics or streams either.
 */
export function isAllowedInAmqp(rights: Rights, permission: VhostPermission | null, action: AmqpAction, name: string): boolean {
  const { verdict } = rights.rulingOn(action, name);
  if (verdict === 'deny') return false;
  if (permission?.allows(AMQP_ACTIONS[action], name) === false) return false;
  if (permission !== null && !permission.isOfAnonymous) return true;
  if (verdict !== 'open') return verdict === 'allow';
  return !rights.hasTopicRules && rights.rulingOn('read-stream', '').verdict === 'open';
}

export interface BanVerdict {
  readonly kind: 'client' | 'user' | 'address' | 'client-pattern' | 'user-pattern';
  readonly value: string;
  readonly reason: string;
  /** Milliseconds since the epoch; 0: for ever. */
  readonly untilMs: number;
}

/** Bans of clients. */
export interface BanBook {
  /** Null: it is not banned. Empty fields are not looked at. */
  banOf(tenant: string, clientId: string, user: string, address: string, nowMs: number): BanVerdict | null;
  /** A ban was added: connections that it hits are to be ended. Set once by the broker. */
  onAdded: () => void;
}

/** A client that was refused, as a whole or in what it wanted. */
export interface Refused {
  readonly what: 'authentication' | 'ban' | 'session' | 'publish' | 'subscribe' | 'will' | 'vhost' | 'resource';
  /** A word or a sentence; of publishes and subscriptions the topic. */
  readonly why: string;
  readonly tenant: string;
  readonly clientId: string;
  /** The name that it gave. */
  readonly user: string;
  readonly address: string;
}

/** Hears of clients that connect and that are refused. It costs little, and never delays them. */
export interface AccessEvents {
  connected(tenant: string, clientId: string): void;
  refused(refused: Refused): void;
}

export const NO_ACCESS_EVENTS: AccessEvents = { connected() {}, refused() {} };
