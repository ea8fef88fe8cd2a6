import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { onlyListeners } from '../../bench/robust-bench/free-ports.js';
import { DELAYED_CLEAR } from '../../src/admin/questions/mqtt-delayed.js';
import { RETAINED_CLEAR } from '../../src/admin/questions/mqtt-retained.js';
import { SESSION_DELETE, SESSIONS } from '../../src/admin/questions/mqtt-sessions.js';
import { SLOW_LIST } from '../../src/admin/questions/mqtt-slow.js';
import { PAGE_MAX, type Question } from '../../src/admin/questions/question.js';
import { BrokerError } from '../../src/base/errors.js';
import { type RunningNode, startNode } from '../../src/runtime/main/node.js';
import { changesBetween, threadsOf } from '../../src/settings/changes.js';
import { loadSettings } from '../../src/settings/parse.js';
import type { Settings } from '../../src/settings/schema.js';
import { FAILURE_LOGGER } from '../harness/failure-log.js';
import { forgetUsers } from './empty-catalogue.js';
import { PATIENT_WITH_LAG, THREE_SHARDS } from './three-shards.js';

/*
  A start of a broker costs more than most tests. Those of one process share brokers, one after the other: one broker for each set of settings that a running one
  cannot take over, such as the number of its shards. What it can take over is set for each test, which finds neither sessions nor retained or delayed messages of
  those before it. Rules stay, so a test that makes some names its own node (`node.id=...`), where users stay too. Who stops a broker, or harms it, starts his own.
*/

/** A test enables any other listener that it needs, because each adds to the time of a start. */
export const LISTENERS: readonly string[] = onlyListeners('mqtt.tcp', 'mqtt.ws');

const brokers: SharedBroker[] = [];

after(async () => {
  for (const broker of brokers) await broker.end();
});

/** @param assignments as of `--set`, beside the defaults. They hold until the next test asks for a broker. */
export function sharedBroker(...assignments: readonly string[]): Promise<RunningNode> {
  return sharedBrokerWith((settings) => settings, ...assignments);
}

/** @param change is asked for settings that are easier to write as they are read. */
export async function sharedBrokerWith(change: (settings: Settings) => Settings, ...assignments: readonly string[]): Promise<RunningNode> {
  const settingsAt = (dataPath: string): Settings => {
    const all = [`data_path=${dataPath}`, ...LISTENERS, THREE_SHARDS, PATIENT_WITH_LAG, ...assignments];
    return change(loadSettings({ configPath: null, environment: {}, assignments: all }).settings);
  };
  for (const broker of brokers) {
    const settings = settingsAt(broker.dataPath);
    if (!broker.canTake(settings)) continue;
    await broker.forget();
    await broker.take(settings); // Bridges begin with their settings, and have sessions.
    if (!assignments.some((assignment) => assignment.startsWith('node.id='))) await forgetUsers(broker.node);
    return broker.node;
  }
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-shared-'));
  const settings = settingsAt(dataPath);
  brokers.push(new SharedBroker(await startNode(settings, FAILURE_LOGGER), dataPath, settings));
  return brokers[brokers.length - 1].node;
}

export function sharedDataPath(node: RunningNode): string {
  const broker = brokers.find((candidate) => candidate.node === node);
  assert.ok(broker !== undefined, 'the node is a shared broker');
  return broker.dataPath;
}

class SharedBroker {
  readonly node: RunningNode;
  readonly dataPath: string;
  #settings: Settings;

  constructor(node: RunningNode, dataPath: string, settings: Settings) {
    this.node = node;
    this.dataPath = dataPath;
    this.#settings = settings;
  }

  canTake(settings: Settings): boolean {
    return changesBetween(this.#settings, settings).every(({ isHot }) => isHot);
  }

  async take(settings: Settings): Promise<void> {
    const changes = changesBetween(this.#settings, settings);
    if (changes.length === 0) return;
    await this.node.takeSettings(settings, threadsOf(changes));
    this.#settings = settings;
    // Shards answer what they are asked after they were told.
    assert.deepEqual((await this.#ask(SLOW_LIST, {})).silent, []);
  }

  /** What the test before left behind. */
  async forget(): Promise<void> {
    const { items } = await this.#ask(SESSIONS, { limit: PAGE_MAX });
    for (const { clientId, tenant } of items) {
      try {
        await this.#ask(SESSION_DELETE, { clientId, tenant });
      } catch (error) {
        if (!(error instanceof BrokerError) || error.code !== 'RMQ-1023') throw error; // It ended by itself meanwhile.
      }
    }
    await this.#ask(RETAINED_CLEAR, { filter: '#' });
    await this.#ask(DELAYED_CLEAR, { filter: '#' });
  }

  async #ask<A extends object, R extends object>(question: Question<A, R>, ask: Partial<A>): Promise<R> {
    return question.answers.parse(await this.node.query({ verb: 'ask', question: question.name, ask }));
  }

  async end(): Promise<void> {
    await this.node.stop();
    rmSync(this.dataPath, { recursive: true, force: true });
  }
}
