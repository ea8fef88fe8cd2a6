import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { examineSettings } from '../../src/settings/parse.js';
import { withoutOpenssl } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { blocksOf, type CodeBlock, userPages } from './code-blocks.js';
import { writeFilesOfOldBrokers } from './old-brokers.js';
import { Shell } from './shell.js';

/*
  Every command of README.md and docs/ is run as it stands there, page by page, and every example of settings is read by the broker's own parser.

    ```sh                   run; it must end with 0
    ```sh background        started, and ended with its page; it must have said something by then
    ```sh needs=PROGRAM     skipped where the program is not installed

  The README starts the broker that most pages share.
*/

/** Commands that are not run here, and why. */
const NOT_RUN: ReadonlyMap<string, string> = new Map([
  ['npm pack\nnpm install --global ./robustmq-*.tgz', '.ci/installed does it, into a folder of its own'],
  ['connect-mirror-maker.sh mirror.properties', 'needs Apache Kafka; test/reports.md says with which version it was tried'],
  ['kafka-consumer-groups.sh --bootstrap-server new.example:9092 --describe --all-groups', 'needs the groups that MirrorMaker copied'],
  ['rabbitmqctl export_definitions definitions.json', 'needs RabbitMQ; old-brokers.ts provides such a file'],
  ['robust-server demo-cluster', 'test/cluster/demo.slow.test.ts runs it, on free ports'],
  ['npm ci', 'would replace the dependencies of this very run; .ci/run does it in a fresh clone'],
]);

/** Each row has a broker of its own, or several, and is followed in its order. With the first rule of access other pages could do less: that one comes last. */
const ROWS: readonly (readonly string[])[] = [
  [
    'README.md',
    'docs/clients.md',
    'docs/streams.md',
    'docs/schemas.md',
    'docs/validation.md',
    'docs/sessions.md',
    'docs/topics.md',
    'docs/monitoring.md',
    'docs/http-api.md',
    'docs/dashboard.md',
    'docs/access.md',
    'docs/tenants.md',
  ],
  ['docs/running.md', 'docs/backup.md'],
  ['docs/kafka.md', 'docs/kafka-clients.md'],
  ['docs/amqp.md', 'docs/amqp-management.md', 'docs/amqp-access.md'],
  ['docs/rocketmq.md'],
  ['docs/cli.md'],
  ['docs/connectors.md'],
  ['docs/moving.md'],
  ['docs/rules.md', 'docs/state-file.md'],
  ['docs/grpc.md', 'docs/cluster.md', 'docs/cluster-recovery.md'],
  ['docs/storage.md'],
];

// Each row starts a broker with three shards. Eleven starts at once exceed the commands' time limits on a small machine.
const ROWS_AT_ONCE = 4;

describe('docs', { concurrency: ROWS_AT_ONCE }, () => {
  for (const pages of ROWS) test(`docs: every command works of ${pages.join(', ')}`, (context) => follow(pages, context));

  test('docs: every page with commands is followed', () => {
    const missing = userPages().filter((page) => !ROWS.flat().includes(page) && blocksOf(page).some(({ language }) => language === 'sh'));
    assert.deepEqual(missing, []);
  });

  test('docs: every example of settings is accepted', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'robustmq-docs-'));
    for (const name of ['client.password', 'operator.password']) writeFileSync(join(folder, name), 'a-password\n');
    writeFileSync(join(folder, 'cluster.token'), `${randomBytes(32).toString('hex')}\n`);
    for (const { page, line, text } of userPages()
      .flatMap(blocksOf)
      .filter(({ language }) => language === 'toml')) {
      const configPath = join(folder, 'example.toml');
      writeFileSync(configPath, text);
      const { problems, exposure } = examineSettings({ configPath, assignments: [], environment: {}, workingDirectory: folder });
      assert.deepEqual([problems, exposure], [[], null], `${page}:${line}`);
    }
    rmSync(folder, { recursive: true });
  });
});

async function follow(pages: readonly string[], context: TestContext): Promise<void> {
  // Later commands need the passwords that openssl makes, so one block cannot be skipped alone.
  const usesOpenssl = pages.flatMap((page) => blocksOf(page)).some(({ language, text }) => language === 'sh' && text.includes('openssl '));
  const reason = usesOpenssl && withoutOpenssl();
  if (reason !== false) return context.skip(reason);
  const shell = await Shell.open(!pages.includes('docs/clients.md'));
  context.after(() => shell.close());
  if (pages.includes('docs/moving.md')) writeFilesOfOldBrokers(shell.folder);
  for (const page of pages) {
    const waiting: { readonly block: CodeBlock; readonly said: () => string }[] = [];
    for (const block of blocksOf(page)) {
      if (block.language !== 'sh' || NOT_RUN.has(block.text.trim())) continue;
      const missing = block.words.map((word) => /^needs=(.*)/.exec(word)?.[1] ?? 'bash').find((program) => !isInstalled(program));
      if (missing !== undefined) context.diagnostic(`skipped: ${placeOf(block)} needs ${missing}, which is not installed`);
      else if (block.words.includes('background')) waiting.push({ block, said: await startAndWait(shell, block) });
      else {
        const { code, text } = await shell.run(block.text);
        assert.equal(code, 0, `${placeOf(block)}\n${block.text}\n${text}\n${shell.logs()}`);
      }
    }
    for (const { block, said } of waiting) await eventually(`${placeOf(block)} says something`, () => said() !== '', 10_000);
  }
}

/** Resolves when the broker serves, or when it has the subscription of the client that was started. */
async function startAndWait(shell: Shell, block: CodeBlock): Promise<() => string> {
  const before = await shell.subscriptions();
  const said = shell.start(block.text);
  const isThere = async (): Promise<boolean> => {
    const now = await shell.subscriptions();
    return now !== null && now > (before ?? -1);
  };
  await eventually(`${placeOf(block)} is ready`, isThere, 60_000).catch((error: unknown) => assert.fail(`${error}\n${said()}`));
  return said;
}

function placeOf({ page, line }: CodeBlock): string {
  return `${page}:${line}`;
}

function isInstalled(program: string): boolean {
  return spawnSync('which', [program]).status === 0;
}
