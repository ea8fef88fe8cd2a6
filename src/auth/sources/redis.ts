import type { Redis } from 'ioredis';
import { PAYLOAD_VALUES_MAX, parseBoundedJson } from '../../base/bounded-json.js';
import type { RedisSettings } from '../../settings/auth-source-schema.js';
import type { AccessRule, ConnectFacts } from '../ports.js';
import { accountOfRow } from './account-row.js';
import type { Account, AccountStore } from './account-source.js';
import { rulesOf } from './outside-rules.js';
import { openRedis } from './redis-connection.js';
import { SharedConnection } from './shared-connection.js';
import { SourceFault } from './source.js';
import { type Placeholder, Template } from './templates.js';
import { TlsOfSource } from './tls-options.js';

const RULES_READ_MAX = 1001;
/** What Redis says of itself, and not of the key that it was asked for. */
const ABOUT_SERVER = /^(LOADING|MASTERDOWN|CLUSTERDOWN|BUSY|NOAUTH|NOPERM)\b/;

/*
  Accounts as hashes of Redis, and rules beside them:

    HSET mqtt:user:alice password_hash '$argon2id$...' is_superuser 0
    HSET mqtt:rules:alice site/1/# publish   site/2/# 'deny all'          topics with what they allow or deny; those that deny are looked at first
    RPUSH mqtt:rules:alice '{"permission":"deny","action":"all","topic":"site/2/#"}' ...           or a list in its order
*/
export class RedisAccounts implements AccountStore {
  readonly places: readonly Placeholder[];
  readonly tellsChanges = false;
  onChanged: (keys: readonly string[] | null) => void = () => {};
  readonly #settings: RedisSettings;
  readonly #connection: SharedConnection<Redis>;
  readonly #key: Template;
  readonly #rulesKey: Template | null;

  /** @throws RangeError, BrokerError RMQ-1001. */
  constructor(settings: RedisSettings) {
    const { tls, timeout, key, rules_key } = settings;
    this.#settings = settings;
    this.#key = new Template(key);
    this.#rulesKey = rules_key === '' ? null : new Template(rules_key);
    this.places = [...this.#key.places, ...(this.#rulesKey?.places ?? [])];
    const tlsOfSource = tls.enabled ? new TlsOfSource(tls) : null;
    this.#connection = new SharedConnection(timeout, () => openRedis(settings, tlsOfSource?.now ?? null));
  }

  async find(facts: ConnectFacts): Promise<Account | null> {
    const key = keyOf(this.#key, facts);
    const rulesKey = this.#rulesKey === null ? null : keyOf(this.#rulesKey, facts);
    // An account must not be found without its rules.
    if (key === null || (this.#rulesKey !== null && rulesKey === null)) return null;
    const [fields, rules] = await this.#connection.ask((client) =>
      Promise.all([fieldsOf(client, key), rulesKey === null ? null : rulesAt(client, rulesKey)]),
    );
    if (Object.keys(fields).length === 0) return null;
    return accountOfRow(fields, this.#settings.hash, rules);
  }

  close(): Promise<void> {
    this.#connection.close();
    return Promise.resolve();
  }
}

async function fieldsOf(client: Redis, key: string): Promise<Record<string, string>> {
  try {
    return await client.hgetall(key);
  } catch (error) {
    throw faultOf(error, 'the key of an account');
  }
}

async function rulesAt(client: Redis, key: string): Promise<AccessRule[]> {
  let topics: Record<string, string>;
  try {
    topics = await client.hgetall(key);
  } catch (error) {
    if (!isWrongType(error)) throw faultOf(error, 'the key of rules');
    const list = await client.lrange(key, 0, RULES_READ_MAX - 1).catch((cause: unknown) => {
      throw faultOf(cause, 'the key of rules');
    });
    return rulesOf(list.map(parsed));
  }
  const rows = Object.entries(topics).map(([topic, words]) => {
    const [permission, action] = words.includes(' ') ? words.split(' ') : ['allow', words];
    return { permission, action, topic };
  });
  return rulesOf(rows.sort((a, b) => Number(b.permission === 'deny') - Number(a.permission === 'deny')));
}

function isWrongType(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('WRONGTYPE');
}

/** A word of Redis about one key is a fault of that one; anything else as it is. */
function faultOf(error: unknown, what: string): unknown {
  const isAboutKey = error instanceof Error && error.name === 'ReplyError' && !ABOUT_SERVER.test(error.message);
  return isAboutKey ? new SourceFault(`${what}: ${error.message}`, { cause: error }) : error;
}

/** null: no account can have such a name, because parts of the key could not be told apart. */
function keyOf(template: Template, facts: ConnectFacts): string | null {
  if (template.places.length > 1 && template.valuesOf(facts).some((value) => value.includes(':'))) return null;
  return template.fill(facts);
}

function parsed(text: string): unknown {
  try {
    return parseBoundedJson(text, PAYLOAD_VALUES_MAX);
  } catch (cause) {
    throw new SourceFault('a rule is not valid JSON', { cause });
  }
}
