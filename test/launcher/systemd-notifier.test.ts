import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { RecordingLogger } from '../../src/base/logger.js';
import { SystemdNotifier } from '../../src/launcher/systemd-notifier.js';
import { sendDatagram } from '../../src/runtime/main/datagram.js';

const STUB = fileURLToPath(new URL('./stub-server.js', import.meta.url));
/** Node cannot receive datagrams on a Unix socket. This prints each one as a line. */
const RECEIVER = String.raw`
  use Socket; $| = 1;
  socket(my $socket, AF_UNIX, SOCK_DGRAM, 0) or die $!;
  bind($socket, pack('S', AF_UNIX) . ($ARGV[0] =~ s/^@/\0/r)) or die $!;
  print "bound\n";
  while (defined recv($socket, my $text, 4096, 0)) { print join('|', split /\n/, $text), "\n" }`;
const skip = spawnSync('perl', ['-MSocket', '-e', '1']).status !== 0 && 'perl is not installed';

function folderFor(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-notify-'));
  context.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** @returns a function that waits for the next datagram. */
async function receiveAt(context: TestContext, address: string): Promise<() => Promise<string>> {
  const receiver = spawn('perl', ['-e', RECEIVER, address], { stdio: ['ignore', 'pipe', 'inherit'] });
  context.after(() => receiver.kill());
  const lines = createInterface(receiver.stdout)[Symbol.asyncIterator]();
  const next = async (): Promise<string> => (await lines.next()).value ?? assert.fail('the receiver has ended');
  assert.equal(await next(), 'bound');
  return next;
}

function startServer(context: TestContext, folder: string, address: string, settings: string): ChildProcess {
  writeFileSync(join(folder, 'server.toml'), settings);
  const args = [STUB, 'start', '--foreground', 'server.toml'];
  const server = spawn(process.execPath, args, { cwd: folder, env: { NOTIFY_SOCKET: address }, stdio: 'ignore' });
  context.after(() => server.kill('SIGKILL'));
  return server;
}

test('systemd: a server reports its start, a good and a failed reload, and its stop', { skip }, async (context) => {
  const folder = folderFor(context);
  const next = await receiveAt(context, join(folder, 'notify'));
  const server = startServer(context, folder, join(folder, 'notify'), '');
  assert.match(await next(), /^EXTEND_TIMEOUT_USEC=\d+\|STATUS=Starting/);
  assert.equal(await next(), 'READY=1|STATUS=Ready');
  for (const level of ['debug', 'no such level']) {
    writeFileSync(join(folder, 'server.toml'), `log.level = "${level}"`);
    const beforeUs = process.hrtime.bigint() / 1000n;
    server.kill('SIGHUP');
    const atUs = BigInt(/^RELOADING=1\|MONOTONIC_USEC=(\d+)\|/.exec(await next())?.[1] ?? 0);
    assert.ok(beforeUs <= atUs && atUs <= process.hrtime.bigint() / 1000n, 'the time is that of the monotonic clock');
    assert.equal(await next(), 'READY=1|STATUS=Ready');
  }
  server.kill('SIGTERM');
  assert.deepEqual(await once(server, 'exit'), [0, null]);
  assert.equal(await next(), 'STOPPING=1|STATUS=Stopping');
});

test('systemd: a server that fails to start never reports readiness, here on an abstract socket', { skip }, async (context) => {
  const folder = folderFor(context);
  const address = `@${basename(folder)}`;
  const next = await receiveAt(context, address);
  assert.deepEqual(await once(startServer(context, folder, address, 'node.id = "refuses"'), 'exit'), [1, null]);
  assert.equal(sendDatagram(address, 'end'), null);
  assert.match(await next(), /^EXTEND_TIMEOUT_USEC=/);
  assert.equal(await next(), 'end');
});

test('systemd: the deadline stays ahead during a start of an hour, and nothing follows readiness', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  let nowS = 0;
  let deadlineS = 90;
  let last = '';
  const send = (_: string, text: string): null => {
    last = text;
    deadlineS = Math.max(deadlineS, nowS + Number(/EXTEND_TIMEOUT_USEC=(\d+)/.exec(text)?.[1] ?? 0) / 1e6);
    return null;
  };
  const notifier = new SystemdNotifier('socket', send, new RecordingLogger());
  for (notifier.starting(); nowS < 3600; nowS += 1) {
    assert.ok(deadlineS > nowS + 60);
    context.mock.timers.tick(1000);
  }
  notifier.ready();
  context.mock.timers.tick(3_600_000);
  assert.match(last, /^READY=1\n/);
});

test('systemd: when a full socket has room again, it gets the latest state once', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  let isFull = true;
  const received: string[] = [];
  const send = (_: string, text: string): string | null => {
    if (!isFull) received.push(text);
    return isFull ? 'EAGAIN' : null;
  };
  const notifier = new SystemdNotifier('socket', send, new RecordingLogger());
  notifier.starting();
  notifier.ready();
  context.mock.timers.tick(1000);
  isFull = false;
  context.mock.timers.tick(60_000);
  assert.deepEqual(received, ['READY=1\nSTATUS=Ready\n']);
});

test('systemd: an unusable address gives one warning with the reason, and no address gives none', (context) => {
  const folder = folderFor(context);
  const warningsFor = (address: string): unknown[] => {
    const log = new RecordingLogger();
    const notifier = new SystemdNotifier(address, sendDatagram, log);
    notifier.ready();
    notifier.stopping();
    return log.records.map(({ fields }) => fields['reason']);
  };
  assert.deepEqual(warningsFor(join(folder, 'missing')), ['ENOENT']);
  assert.deepEqual(warningsFor(join(folder, 'x'.repeat(300))), ['ENAMETOOLONG']);
  assert.deepEqual(warningsFor(''), []);
});
