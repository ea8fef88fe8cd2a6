/* Runs the services of a Compose project under runc. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { namespaceOf, publish, RESOLV_CONF } from './network.js';
import { Program, run, WORK } from './programs.js';

/** @typedef {{ services: Record<string, object>, secrets?: Record<string, { file: string }> }} Project as `compose config` prints it. */
/** @typedef {{ root: string, config: object }} Image */

const RUNC = ['runc', '--root', `${WORK}/runc`];
const DOCKER_GRACE_PERIOD = '10s';
const HEALTH_PAUSE_MS = 500;

/** @returns {Promise<Image>} */
async function brokerImage() {
  const { config } = JSON.parse(await run('skopeo', 'inspect', '--config', '--raw', `docker-archive:${WORK}/image.tar`));
  return { root: `${WORK}/bundle/rootfs`, config };
}

/** Stands in for the image of SeaweedFS, which also has BusyBox. @returns {Promise<Image>} */
async function storeImage() {
  const root = fs.mkdtempSync(`${WORK}/store-`);
  for (const folder of ['bin', 'data', 'tmp']) fs.mkdirSync(`${root}/${folder}`);
  const [weed, busybox] = (await run('which', 'weed', 'busybox')).trim().split('\n');
  for (const [name, source] of Object.entries({ weed, sh: busybox, wget: busybox })) fs.copyFileSync(source, `${root}/bin/${name}`);
  const libraries = (await run('ldd', process.execPath, busybox)).match(/\/\S+(?= \(0x)/g);
  await run('cp', '--parents', '--dereference', ...new Set(libraries), root);
  return { root, config: { User: '0:0', Entrypoint: ['weed'], Env: ['PATH=/bin'], WorkingDir: '/data', StopSignal: 'SIGTERM' } };
}

/** @param {string} source @param {string} destination @param {'ro' | 'rw'} access @returns {object} */
function bind(source, destination, access) {
  return { type: 'bind', source, destination, options: ['bind', access] };
}

/** Writes runc's configuration, and creates the volumes. @param {string} bundle @param {Project} project @param {string} name @param {Image} image */
async function writeBundle(bundle, project, name, { root, config }) {
  const service = project.services[name];
  const spec = JSON.parse(fs.readFileSync(`${WORK}/bundle/config.json`, 'utf8'));
  const [uid, gid] = config.User.split(':').map(Number);
  spec.hostname = path.basename(bundle);
  spec.root = { path: root, readonly: service.read_only === true };
  spec.process = {
    user: { uid, gid },
    args: [...config.Entrypoint, ...(service.command ?? config.Cmd)],
    env: [...config.Env, ...Object.entries(service.environment ?? {}).map((pair) => pair.join('='))],
    cwd: config.WorkingDir,
    capabilities: service.cap_drop?.includes('ALL') ? {} : spec.process.capabilities,
    noNewPrivileges: /no-new-privileges(:true)?$/.test(service.security_opt?.[0] ?? ''),
  };
  // A new volume is a copy of the image's folder, with its owner and mode.
  for (const { source, target } of service.volumes) await run('cp', '-a', root + target, `${bundle}/${source}`);
  spec.mounts = [
    ...spec.mounts.filter(({ destination, type }) => destination !== '/data' && type !== 'cgroup'),
    ...service.volumes.map(({ source, target }) => bind(`${bundle}/${source}`, target, 'rw')),
    ...(service.secrets ?? []).map(({ source, target }) => bind(project.secrets[source].file, target, 'ro')),
    bind(RESOLV_CONF, '/etc/resolv.conf', 'ro'),
  ];
  spec.linux.namespaces.find(({ type }) => type === 'network').path = namespaceOf(name);
  fs.writeFileSync(`${bundle}/config.json`, JSON.stringify(spec));
}

export class Container {
  /** The latest `runc run`. @type {Program | undefined} */
  program;
  #bundle = fs.mkdtempSync(`${WORK}/robustmq-`);
  #id = path.basename(this.#bundle);
  #service;
  #config;

  /** It is removed when the test ends. @param {import('node:test').TestContext} context @param {Project} project @param {string} name */
  static async create(context, project, name) {
    const service = project.services[name];
    assert.match(service.image, /^robustmq$|\/seaweedfs:/);
    const image = await (service.image === 'robustmq' ? brokerImage() : storeImage());
    const container = new Container();
    container.#service = service;
    container.#config = image.config;
    await writeBundle(container.#bundle, project, name, image);
    const proxies = await Promise.all((service.ports ?? []).map((port) => publish(name, port)));
    context.after(async () => {
      for (const proxy of proxies) proxy.close();
      if (container.program?.hasEnded === false) await run(...RUNC, 'kill', container.#id, 'KILL');
      await container.program?.exitCode;
    });
    return container;
  }

  /** Resolves when the program has written something. */
  async start() {
    const program = new Program([...RUNC, 'run', '--bundle', this.#bundle, this.#id]);
    this.program = program;
    await program.until('it runs', () => program.out + program.err !== '');
  }

  /** Starts the container, and waits until its health check passes. */
  async up() {
    await this.start();
    await this.program.until('it is healthy', () => delay(HEALTH_PAUSE_MS).then(() => this.isHealthy()));
  }

  /** @returns {Promise<boolean>} */
  isHealthy() {
    const [form, ...command] = this.#service.healthcheck?.test ?? this.#config.Healthcheck.Test;
    return this.exec(...(form === 'CMD-SHELL' ? ['sh', '-c'] : []), ...command).then(
      () => true,
      () => false,
    );
  }

  /** @param {string[]} command that must succeed. @returns {Promise<string>} its output. */
  exec(...command) {
    return run(...RUNC, 'exec', this.#id, ...command);
  }

  /** As `docker exec ... > file`. @param {string} file @param {string[]} command */
  async execInto(file, ...command) {
    await run('bash', '-o', 'pipefail', '-c', '"$@" | cat > "$0"', file, ...RUNC, 'exec', this.#id, ...command);
  }

  /** As `docker run --rm -i ... < file` with this container's volume. @param {string} file @param {string[]} args of the entry point. */
  async runFrom(file, ...args) {
    const spec = JSON.parse(fs.readFileSync(`${this.#bundle}/config.json`, 'utf8'));
    Object.assign(spec.process, { args: [...this.#config.Entrypoint, ...args], env: this.#config.Env });
    const bundle = fs.mkdtempSync(`${this.#bundle}/once-`);
    fs.writeFileSync(`${bundle}/config.json`, JSON.stringify(spec));
    await run('sh', '-c', '"$@" < "$0"', file, ...RUNC, 'run', '--bundle', bundle, this.#id);
  }

  /** Replaces the volume of a stopped container by an empty one. */
  emptyVolume() {
    const volume = `${this.#bundle}/${this.#service.volumes[0].source}`;
    for (const name of fs.readdirSync(volume)) fs.rmSync(`${volume}/${name}`, { recursive: true });
  }

  /** The program must end with 0 within the grace period. @returns {Promise<number>} the milliseconds that it took. */
  async stop() {
    const graceMs = Number(/^(\d+)s$/.exec(this.#service.stop_grace_period ?? DOCKER_GRACE_PERIOD)[1]) * 1000;
    const beganMs = performance.now();
    await run(...RUNC, 'kill', this.#id, this.#config.StopSignal);
    const outcome = await Promise.race([this.program.exitCode, delay(graceMs, 'nothing in its grace period', { ref: false })]);
    assert.equal(outcome, 0, `the container ended with ${outcome}: ${this.program.report}`);
    assert.match(this.program.out, /"server\.stopped"/);
    return Math.round(performance.now() - beganMs);
  }
}
