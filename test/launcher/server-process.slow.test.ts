import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { eventually } from '../resilience/deadline.js';

const STUB = fileURLToPath(new URL('./stub-server.js', import.meta.url));
/** The program itself, for what starts no node: it is there much sooner. */
const MAIN = fileURLToPath(new URL('../../src/main.js', import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'robustmq-server-'));
after(() => rmSync(directory, { recursive: true }));

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Settings that listen nowhere that matters. */
const PORTS = `${FREE_PORTS.join('\n')}\n`;

function launch(...args: string[]): { child: ChildProcess; ended: Promise<Ended>; output: () => string } {
  const program = args[0] === 'start' || args[0] === 'restart' ? STUB : MAIN;
  const child = spawn(process.execPath, [program, ...args], { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] });
  let out = '';
  let err = '';
  child.stdout?.on('data', (chunk) => {
    out += chunk;
  });
  child.stderr?.on('data', (chunk) => {
    err += chunk;
  });
  return { child, ended: once(child, 'close').then(([code]) => ({ code, out, err })), output: () => out };
}

function run(...args: string[]): Promise<Ended> {
  return launch(...args).ended;
}

/** A server in the foreground, once it has logged `server.ready`. */
async function startForeground(dataPath: string, ...args: string[]): Promise<ReturnType<typeof launch>> {
  const server = launch('start', '--foreground', '--set', `data_path=${dataPath}`, ...args);
  while (!server.output().includes('"server.ready"')) {
    const event = await Promise.race([once(server.child.stdout ?? server.child, 'data'), server.ended]);
    assert.ok(Array.isArray(event), 'the server is still there');
  }
  return server;
}

test('server: starts in the background, is found by status and reload, bars a second one, and stops', async () => {
  const at = ['--set', 'data_path=bg'];
  const started = await run('start', ...at, '--set', 'runtime.shards=3');
  assert.equal(started.code, 0, started.err);
  assert.match(started.out, /3 shards[\s\S]*Ready in .*Stop it with `robust-server stop`\.\n$/);
  const pid = Number(readFileSync(join(directory, 'bg', 'server.pid'), 'utf8'));

  const [status, second, reload] = await Promise.all([run('status', ...at, '-o', 'json'), run('start', ...at), run('reload', ...at)]);
  const report = JSON.parse(status.out);
  assert.deepEqual([report.pid, report.state, report.shards, report.connections], [pid, 'ready', 3, 3]);
  assert.deepEqual(report.settings['runtime.shards'], { value: 3, source: 'set', where: '--set runtime.shards=3' });
  assert.equal(second.code, 1);
  assert.match(second.err, new RegExp(`^RMQ-1004 .*pid ${pid}`));
  assert.equal(reload.out, 'nothing changed\n');

  const stopped = await run('stop', ...at);
  assert.deepEqual([stopped.code, stopped.out], [0, `stopped (pid ${pid})\n`]);
  const log = readFileSync(join(directory, 'bg', 'server.log'), 'utf8');
  for (const event of ['server.starting', 'listener.ready', 'server.ready', 'server.stopping', 'server.stopped'])
    assert.ok(log.includes(`"${event}"`), event);
});

test('server: stop, status and reload of nobody end with 3 and say so', async () => {
  const ended = await Promise.all(['stop', 'status', 'reload'].map((verb) => run(verb, '--set', 'data_path=nobody')));
  for (const { code, err } of ended) {
    assert.equal(code, 3);
    assert.match(err, /^RMQ-1009 /);
  }
});

test('server: what keeps it from starting reaches the starter, and leaves nothing behind', async () => {
  const refused = await run('start', '--set', 'data_path=refused', '--set', 'node.id=refuses');
  assert.equal(refused.code, 1);
  assert.match(refused.err, /^RMQ-1003 cannot listen on 127\.0\.0\.1:1883 \(mqtt tcp\): in use by pid 812\. /);
  assert.equal((await run('status', '--set', 'data_path=refused')).code, 3);
});

test('server: SIGTERM drains and ends with 0; restart works without one running', async () => {
  const server = await startForeground('fg');
  server.child.kill('SIGTERM');
  const { code, out } = await server.ended;
  assert.equal(code, 0);
  const lines = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  assert.deepEqual(
    lines.map(({ event, name = '' }) => `${event} ${name}`.trim()),
    [
      ...['server.starting', 'listener.ready mqtt.tcp', 'listener.ready grpc', 'listener.ready http'],
      ...['server.ready', 'server.stopping', 'server.stopped'],
    ],
  );
  assert.equal((await run('restart', '--set', 'data_path=fg')).code, 0);
  assert.equal((await run('stop', '--set', 'data_path=fg')).code, 0);
});

test('server: a second SIGINT does not wait for the drain', async () => {
  const server = await startForeground('force', '--set', 'node.id=hangs');
  server.child.kill('SIGINT');
  while (!server.output().includes('"server.stopping"')) await once(server.child.stdout ?? server.child, 'data');
  server.child.kill('SIGINT');
  assert.equal((await server.ended).code, 1);
});

test('server: SIGHUP takes over the log level, names what needs a restart, and refuses bad settings', async () => {
  const config = join(directory, 'hup.toml');
  writeFileSync(config, '[log]\nlevel = "info"\n');
  const server = await startForeground('hup', config);
  const reloadTo = async (toml: string, event: string): Promise<void> => {
    writeFileSync(config, toml);
    server.child.kill('SIGHUP');
    while (!server.output().includes(event)) await once(server.child.stdout ?? server.child, 'data');
  };
  await reloadTo('[log]\nlevel = "loud"\n', '"settings.refused"');
  assert.match(server.output(), /"noted","by":"SIGHUP","error":"RMQ-1002/, 'the audit log hears of what was refused');
  await reloadTo('[log]\nlevel = "debug"\n[node]\nid = "other"\n', '"noted","by":"SIGHUP","applied":["log.level"]');
  assert.match(server.output(), /"settings.reloaded","applied":\["log\.level"\],"needRestart":\["node\.id"\]/);
  server.child.kill('SIGTERM');
  assert.equal((await server.ended).code, 0);
});

test('server: a file elsewhere names the broker beside it; check compares, reload takes another file, and neither needs the folder', async () => {
  const folder = join(directory, 'etc');
  mkdirSync(folder);
  const [own, other, bad] = ['own', 'other', 'bad'].map((name) => join(folder, `${name}.toml`));
  writeFileSync(own, `data_path = "data"\n${PORTS}`);
  writeFileSync(other, `data_path = "data"\nlog.level = "debug"\nmqtt.connect_timeout = 10000\nhttp.token = "secret-of-the-api"\n${PORTS}`);
  writeFileSync(bad, `data_path = "data"\nmqtt.session_expiry_max = 3600\nmqtt.tls.cert = "a.pem"\nmqtt.tls.key = "a.key"\n${PORTS}`);
  const server = await startForeground(join('etc', 'data'), own);

  const [same, changed, wrong, status] = await Promise.all([
    run('check', own),
    run('check', other, '-o', 'json'),
    run('check', bad),
    run('status', own, '-o', 'json'),
  ]);
  assert.deepEqual([same.code, changed.code, wrong.code, status.code], [0, 0, 1, 0], same.out + changed.out + wrong.out);
  assert.match(same.out, /: OK[\s\S]*\(pid \d+\) already has these settings/);
  assert.doesNotMatch(same.out, /Warnings:/);
  const report = JSON.parse(changed.out);
  assert.deepEqual([report.isGood, report.running, report.problems], [true, server.child.pid, []]);
  const ofLevel = report.changes.find(({ path }: { path: string }) => path === 'log.level');
  assert.deepEqual(ofLevel, { path: 'log.level', before: 'info', after: 'debug', why: '' });
  assert.ok(report.changes.some(({ path }: { path: string }) => path === 'http.token'));
  assert.doesNotMatch(changed.out, /secret-of-the-api/);
  for (const part of [
    /3 problems/,
    /bad\.toml:2:1: mqtt\.session_expiry_max = 3600 has no unit/,
    /bad\.toml:3:1: mqtt\.tls\.cert = .*does not exist/,
  ])
    assert.match(wrong.out, part);

  const refused = await run('reload', bad);
  assert.match(refused.err, /^RMQ-1002 .*has no unit/);
  const taken = await run('reload', other);
  assert.match(taken.out, /^applied: log\.level[\s\S]*settings are read from .*other\.toml from now on/);
  assert.match(taken.err, /^\S*other\.toml:3:1: mqtt\.connect_timeout = 10000 is read as 10 s; write "10s"\n$/);
  assert.match((await run('reload', '--set', 'log.level=warn', '--set', 'data_path=etc/data')).out, /^applied: log\.level/);
  assert.match((await run('reload', '--set', 'data_path=etc/data')).out, /^applied: log\.level/, '--set held until the next reload');
  server.child.kill('SIGTERM');
  assert.equal((await server.ended).code, 0);
});

test('server: restart keeps the settings file and the --set arguments, and its own arguments win', async (context) => {
  const at = ['--set', 'data_path=kept'];
  writeFileSync(join(directory, 'kept.toml'), `${PORTS}security.profile = "hardened"\n`);
  await startForeground('kept', 'kept.toml', '--set', 'auth.anonymous=false', '--set', 'runtime.shards=3');
  context.after(() => run('stop', ...at));
  const restarted = await run('restart', ...at, '--set', 'runtime.shards=5');
  assert.equal(restarted.code, 0, restarted.err);
  const { settings } = JSON.parse((await run('status', ...at, '-o', 'json')).out);
  assert.deepEqual(
    ['security.profile', 'auth.anonymous', 'runtime.shards'].map((path) => settings[path].value),
    ['hardened', false, 5],
  );
});

test('server: restart with a file keeps the --set arguments, and stops nothing if check finds a problem', async (context) => {
  const at = ['--set', 'data_path=checked'];
  writeFileSync(join(directory, 'checked.toml'), PORTS);
  const { child } = await startForeground('checked', 'checked.toml', '--set', 'security.profile=hardened');
  context.after(() => run('stop', ...at));
  writeFileSync(join(directory, 'checked.toml'), `${PORTS}tls = { cert = "none.pem", key = "none.key" }`);
  const refused = await run('restart', ...at);
  assert.match(refused.err, /^RMQ-1002 .*keeps running\)\n.*checked\.toml:\d+:\d+: tls\.cert = .*does not exist/);
  assert.deepEqual([refused.code, child.exitCode], [1, null]);
  writeFileSync(join(directory, 'next.toml'), `${PORTS}log.level = "warn"`);
  const restarted = await run('restart', 'next.toml', ...at);
  assert.match(restarted.out, /profile: hardened/);
  assert.equal(restarted.err, 'The restart changes log.level.\n');
});

test('server: restart stops nothing if it would lose a setting from the environment', async (context) => {
  const at = ['--set', 'data_path=variable'];
  const env = { ...process.env, ROBUST_MQ_SERVER_SECURITY_PROFILE: 'hardened' };
  await once(spawn(process.execPath, [STUB, 'start', ...at], { cwd: directory, env, stdio: 'ignore' }), 'close');
  context.after(() => run('stop', ...at));
  assert.match((await run('restart', ...at)).err, /^RMQ-1002 .*would lose .*ROBUST_MQ_SERVER_SECURITY_PROFILE/);
  assert.equal((await run('status', ...at)).code, 0);
});

test('server: a rotated secret file applies by itself, while an edited setting waits for a reload', async (context) => {
  const write = (secret: string, user: string): void => {
    writeFileSync(join(directory, 'rotated.toml'), `${PORTS}storage.remote = { token_file = "hdfs.token", user = "${user}" }`);
    writeFileSync(join(directory, 'hdfs.token'), secret);
  };
  write('hunter1', 'ann');
  const server = await startForeground('rotated', 'rotated.toml');
  context.after(() => server.child.kill('SIGKILL'));
  write('hunter22', 'bob');
  await eventually('the secret is applied', () => server.output().includes('"settings.rotated"'), 30_000);
  assert.match(server.output(), /"by":"secret file","applied":\["storage.remote.token"\]/);
  await run('reload', '--set', 'data_path=rotated');
  server.child.kill('SIGTERM');
  const { out } = await server.ended;
  assert.match(out, /"by":"control socket","applied":\["storage.remote.user"/);
  assert.doesNotMatch(out, /"control socket".*storage.remote.token|hunter/);
});
