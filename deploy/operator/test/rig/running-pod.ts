import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import type { V1HTTPGetAction, V1Probe } from '@kubernetes/client-node';
import { Agent, request as probe } from 'undici';
import type { Stored } from '../../src/kubernetes.js';
import { messageOf } from '../../src/log.js';
import { commandOf, containerOf } from './container-spec.js';
import { admin, LOGS, request } from './control-plane.js';
import { run } from './processes.js';

const TICK_MS = 100;

/** One pod, from its binding to its deletion: a network with a new address, restarts, probes, the preStop hook and the grace period. */
export class RunningPod {
  /** The latest version from the API server. */
  pod: Stored<'Pod'>;
  readonly ip: string;
  isReady = false;
  isGone = false;
  /** How its containers ended, by exit code or signal. */
  readonly exits: (number | string | null)[] = [];
  /** Whether the preStop hook succeeded; null if it has not run. */
  wasSafeToStop: boolean | null = null;
  /** While it is set, the container is not started again. */
  isHeldDown = false;
  onLine: (line: string) => void = () => {};
  readonly #network: string;
  #child: ChildProcess | null = null;
  #status = '';

  constructor(pod: Stored<'Pod'>, number: number) {
    this.pod = pod;
    this.ip = `10.244.${1 + Math.floor(number / 250)}.${1 + (number % 250)}`;
    this.#network = `pod${number}`;
  }

  get isRunning(): boolean {
    return this.#child !== null;
  }

  get #isEnding(): boolean {
    return this.isGone || this.pod.metadata.deletionTimestamp !== undefined;
  }

  async live(): Promise<void> {
    const { name, namespace } = this.pod.metadata;
    const network = this.#network;
    const binding = { metadata: { name }, target: { name: 'machine' } };
    await request('POST', `/api/v1/namespaces/${namespace}/pods/${name}/binding`, binding).catch((error) => this.#log(messageOf(error)));
    const link = `link add name ${network} up master pods type veth peer name eth0 netns ${network}`;
    await run('ip', ['-batch', '-'], `netns add ${network}\n${link}\n`);
    const addresses = `link set lo up\naddress add ${this.ip}/16 dev eth0\nlink set eth0 up\n`;
    await run('nsenter', [`--net=/run/netns/${network}`, 'ip', '-batch', '-'], addresses);
    while (!this.#isEnding) {
      const reason = this.isHeldDown ? 'CrashLoopBackOff' : await this.#runContainer().then(() => 'CrashLoopBackOff', messageOf);
      this.isReady = false;
      await this.#report(reason);
      if (!this.#isEnding) await delay(this.exits.at(-1) === 'SIGKILL' ? TICK_MS : 2000);
    }
    await run('ip', ['-batch', '-'], `link delete ${network}\nnetns delete ${network}\n`);
    await admin.delete(this.pod, { gracePeriodSeconds: 0 }).catch((error) => this.#log(messageOf(error)));
    this.isGone = true;
  }

  kill(): void {
    this.#child?.kill('SIGKILL');
  }

  /** Like `kubectl attach -i POD < FILE`. */
  attach(input: Buffer): void {
    this.#child?.stdin?.end(input);
  }

  /** Like `kubectl exec POD -- robust-ctl`. */
  async ctl(...words: readonly string[]): Promise<string> {
    const { args, env } = await commandOf(this.pod, words);
    return await run('nsenter', this.#inside(args), '', env);
  }

  #inside(args: readonly string[]): string[] {
    return [`--net=/run/netns/${this.#network}`, 'unshare', '--mount', ...args];
  }

  async #runContainer(): Promise<void> {
    const { args, env } = await commandOf(this.pod);
    const child = spawn('nsenter', this.#inside(args), { env });
    this.#child = child;
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', (line) => this.#log(line));
    child.on('close', (code, signal) => {
      this.#log(`container ended with ${code ?? signal}`);
      this.exits.push(code ?? signal);
      this.#child = null;
      this.isHeldDown ||= this.pod.spec?.restartPolicy === 'Never';
    });
    const { startupProbe, livenessProbe, readinessProbe, lifecycle } = containerOf(this.pod);
    const isProbed = (): boolean => this.#child === child && !this.#isEnding;
    const probing = async (): Promise<void> => {
      for await (const isWell of this.#verdicts(startupProbe, isProbed)) {
        if (isWell) break;
        this.kill();
      }
      void (async () => {
        for await (const isWell of this.#verdicts(livenessProbe, isProbed)) if (!isWell) this.kill();
      })();
      for await (const isWell of this.#verdicts(readinessProbe, isProbed)) this.isReady = isWell;
    };
    void probing();
    for (; isProbed(); await delay(TICK_MS)) await this.#report(null);
    this.isReady = false;
    if (this.#child === null) return;

    const graceMs = this.isGone ? 0 : (this.pod.metadata.deletionGracePeriodSeconds ?? 0) * 1000;
    const deadline = setTimeout(() => this.kill(), graceMs);
    if (lifecycle?.preStop) this.wasSafeToStop = await this.#get(lifecycle.preStop.httpGet, graceMs);
    child.kill('SIGTERM');
    while (this.isRunning) await delay(TICK_MS);
    clearTimeout(deadline);
  }

  /** Yields true for each success, and false once the failures in a row reach the threshold. An absent probe succeeds. */
  async *#verdicts(probe: V1Probe | undefined, isProbed: () => boolean): AsyncGenerator<boolean> {
    const { periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 } = probe ?? {};
    for (let failures = 0; isProbed(); await delay(periodSeconds * 1000, null, { ref: false })) {
      failures = probe === undefined || (await this.#get(probe.httpGet, timeoutSeconds * 1000)) ? 0 : failures + 1;
      if (isProbed() && (failures === 0 || failures >= failureThreshold)) yield failures === 0;
    }
  }

  /** A kubelet does not verify certificates either. */
  #get(action: V1HTTPGetAction | undefined, deadlineMs: number): Promise<boolean> {
    assert.equal(action?.scheme, 'HTTPS');
    const port = containerOf(this.pod).ports?.find(({ name }) => name === action.port)?.containerPort;
    const dispatcher = new Agent({ connect: { rejectUnauthorized: false, timeout: deadlineMs } });
    return probe(`https://${this.ip}:${port}${action.path}`, { dispatcher, signal: AbortSignal.timeout(deadlineMs) })
      .then(
        ({ statusCode }) => statusCode < 300,
        () => false,
      )
      .finally(() => dispatcher.destroy());
  }

  async #report(waitingReason: string | null): Promise<void> {
    const current = `${this.isReady} ${waitingReason}`;
    if (current === this.#status) return;
    const { name, image } = containerOf(this.pod);
    const state = waitingReason === null ? { running: {} } : { waiting: { reason: waitingReason } };
    const status = {
      phase: this.isRunning || this.exits.length > 0 ? 'Running' : 'Pending',
      podIP: this.ip,
      conditions: [{ type: 'Ready', status: this.isReady ? 'True' : 'False', lastTransitionTime: new Date() }],
      containerStatuses: [{ name, image, imageID: '', ready: this.isReady, restartCount: this.exits.length, state }],
    };
    try {
      await admin.patch(this.pod, { metadata: { uid: this.pod.metadata.uid }, status }, '/status');
      this.#status = current;
    } catch (error) {
      this.#log(messageOf(error));
    }
  }

  #log(line: string): void {
    const { namespace, name } = this.pod.metadata;
    this.onLine(line);
    appendFileSync(join(LOGS, `${namespace}.${name}.log`), `${line}\n`);
  }
}
