import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import mqtt from 'mqtt';
import { matchesFilter } from '../../../../src/base/filter-match.js';
import { eventually } from '../../../resilience/deadline.js';
import { lines } from './folders.js';
import type { LocalCopy } from './local-copy.js';

/*
  Finds out who may log in, publish and read, by real messages. The observer is a client of a third broker. Two bridges connect that
  broker with the surveyed one, because bridges are exempt from access rules and so the ACL file needs no extra user.
*/

export type Answers = Map<string, boolean>;

interface Login {
  readonly label: string;
  readonly url: string;
  readonly options: mqtt.IClientOptions;
}

const SYSTEM_TOPIC = '$SYS/broker/version';
const WAIT_MS = 60_000;

export function observerBridges(address: string): string {
  const bridge = (name: string, topic: string): string => lines(`connection ${name}`, `address ${address}`, 'notifications false', topic);
  return bridge('inject', 'topic # in 1 "" inject/') + bridge('observe', 'topic # out 1 "" seen/');
}

export function usersOf(folder: string): Record<string, string> {
  return existsSync(join(folder, 'users.json')) ? JSON.parse(readFileSync(join(folder, 'users.json'), 'utf8')) : {};
}

function loginsOf({ folder, endpoints }: LocalCopy): Login[] {
  const users = Object.entries(usersOf(folder));
  const read = (name: string): Buffer => readFileSync(join(folder, name));
  const certificate = existsSync(join(folder, 'client.crt')) ? { cert: read('client.crt'), key: read('client.key') } : {};
  const named: [string, mqtt.IClientOptions][] = [
    ...users.map(([username, password]): [string, mqtt.IClientOptions] => [`user ${username}`, { username, password }]),
    ['an unknown user', { username: 'unknown', password: 'guess' }],
    ['a wrong password', { username: users.at(0)?.[0] ?? 'other', password: 'outdated' }],
  ];
  return endpoints.flatMap(({ port, isWeb, isTls, usesIdentity }, listener) =>
    [['no name', {}] as const, ...(usesIdentity ? [] : named)].map(([who, credentials], index) => ({
      label: `${who} on listener ${listener}`,
      url: `${isWeb ? 'ws' : 'mqtt'}${isTls ? 's' : ''}://127.0.0.1:${port}/mqtt`,
      options: { ...credentials, ...certificate, clientId: `c${listener}${index}`, rejectUnauthorized: false, reconnectPeriod: 0 },
    })),
  );
}

/** Returns topics that match each line of the ACL files, and their parents and children. */
function topicsOf(acl: readonly string[], logins: readonly Login[]): string[] {
  const filters = acl.flatMap((line) => /^(?:topic|pattern)\s+(?:\S+\s+)?(.+)$/.exec(line.trim())?.[1] ?? []);
  const topics = filters
    .flatMap((filter) => [
      filter,
      ...logins.flatMap(({ options: { username = 'client', clientId = '' } }) =>
        [clientId, username].map((id) => filter.replaceAll('%u', username).replaceAll('%c', id)),
      ),
    ])
    .map((filter) => filter.replace(/[+#]/g, 'any'))
    .flatMap((topic) => [topic, `${topic}/below`, topic.replace(/\/[^/]*$/, '')]);
  return [...new Set(['other', 'other/topic', ...topics])].filter((topic) => topic !== '' && !topic.startsWith('$'));
}

export class Survey {
  readonly #answers: Answers = new Map();
  readonly #observer: mqtt.MqttClient;
  readonly #expected: Answers;
  readonly #seen = new Set<string>();

  /** @param expected deliveries to wait for, since a broker with several threads keeps no order between topics. */
  constructor(observer: mqtt.MqttClient, expected: Answers = new Map()) {
    this.#observer = observer;
    this.#expected = expected;
    observer.on('message', (_topic, payload) => this.#seen.add(payload.toString()));
  }

  async run(copy: LocalCopy): Promise<Answers> {
    await this.#observer.subscribeAsync('seen/#');
    const greeting = randomUUID();
    const isBridged = async (): Promise<boolean> => {
      await this.#observer.publishAsync('inject/greeting', greeting);
      return this.#seen.has(greeting);
    };
    await eventually('both bridges are connected', isBridged, WAIT_MS);
    const logins: Login[] = [];
    for (const login of loginsOf(copy)) {
      const client = await mqtt.connectAsync(login.url, login.options, false).catch(() => null);
      this.#answers.set(`login: ${login.label}`, client?.connected === true);
      if (client?.connected) logins.push(login);
      await client?.endAsync();
    }
    const topics = topicsOf(copy.acl, loginsOf(copy));
    await this.#read(logins, 5, 'its name', [...topics, SYSTEM_TOPIC], topics);
    await this.#read(logins, 4, '#', ['#', '$SYS/#'], topics);
    await this.#read(logins, 5, '+', [...new Set(topics.map((topic) => topic.replace(/[^/]*$/, '+')))], topics);
    await this.#publish(logins, topics);
    return this.#answers;
  }

  async #read(logins: readonly Login[], protocolVersion: 4 | 5, how: string, filters: string[], topics: readonly string[]): Promise<void> {
    const asked = [...topics, SYSTEM_TOPIC].filter((topic) => filters.some((filter) => matchesFilter(filter, topic)));
    const received = new Set<string>();
    const questionOf = (label: string, topic: string): string => `read: ${label}, "${topic}" by ${how}`;
    const clients = await Promise.all(
      logins.map(async ({ label, url, options }) => {
        const client = await mqtt.connectAsync(url, { ...options, protocolVersion });
        client.on('message', (topic) => received.add(questionOf(label, topic)));
        await client.subscribeAsync(filters);
        return client;
      }),
    );
    await this.#inject(topics);
    const questions = logins.flatMap(({ label }) => asked.map((topic) => questionOf(label, topic)));
    await this.#settle(questions, clients, (question) => received.has(question));
  }

  async #publish(logins: readonly Login[], topics: readonly string[]): Promise<void> {
    const run = randomUUID();
    const questionOf = (label: string, topic: string): string => `publish: ${label}, "${topic}"`;
    const clients = [];
    for (const { label, url, options } of logins) {
      const client = await mqtt.connectAsync(url, { ...options, protocolVersion: 5 });
      clients.push(client);
      for (const topic of topics) await client.publishAsync(topic, run + questionOf(label, topic), { qos: 1 }).catch(() => null);
    }
    await this.#inject(topics);
    const questions = logins.flatMap(({ label }) => topics.map((topic) => questionOf(label, topic)));
    await this.#settle(questions, clients, (question) => this.#seen.has(run + question));
  }

  /** Sends a message through the broker on each topic. Earlier messages on these topics have then passed through it too. */
  async #inject(topics: readonly string[]): Promise<void> {
    const run = randomUUID();
    await Promise.all(topics.map((topic) => this.#observer.publishAsync(`inject/${topic}`, run + topic, { qos: 1 })));
    await eventually('the injected messages return', () => topics.every((topic) => this.#seen.has(run + topic)), WAIT_MS);
  }

  async #settle(
    questions: readonly string[],
    clients: readonly mqtt.MqttClient[],
    hasArrived: (question: string) => boolean,
  ): Promise<void> {
    const due = questions.filter((question) => this.#expected.get(question) === true);
    // A missing delivery is reported later, by the comparison of the answers.
    await eventually('the expected messages arrive', () => due.every(hasArrived)).catch(() => null);
    // The reply to this request follows the messages that were already on their way.
    await Promise.all(clients.map((client) => client.unsubscribeAsync('nothing')));
    await Promise.all(clients.map((client) => client.endAsync()));
    for (const question of questions) this.#answers.set(question, hasArrived(question));
  }
}
