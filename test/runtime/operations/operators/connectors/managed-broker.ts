import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { askControl } from '../../../../../src/launcher/control-client.js';
import { HTTP_TOKEN, WITH_EVENTS } from '../../../../clients/event-client.js';
import { type Ended, run } from '../../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../../harness/broker-process.js';
import { eventually } from '../../../../resilience/deadline.js';

type Json = ReturnType<typeof JSON.parse>;

/** A broker process with a settings file, HTTP and gRPC. It keeps everything that the broker answered. */
export class ManagedBroker {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'robustmq-connectors-'));
  readonly process: BrokerProcess;
  readonly answers: string[] = [];

  constructor(environment: Readonly<Record<string, string>> = {}) {
    const settings = [...WITH_EVENTS, 'http.port=0', 'grpc.enabled=true', 'grpc.port=0', 'log.level=debug'];
    this.process = new BrokerProcess({ configPath: this.file('server.toml', ''), settings, environment });
  }

  /** @returns its path. */
  file(name: string, content: string | Uint8Array): string {
    writeFileSync(join(this.folder, name), content);
    return join(this.folder, name);
  }

  /** @param line words that are separated by spaces. @param more arguments that may contain spaces. */
  async ctl(line: string, ...more: string[]): Promise<string> {
    const { code, out, err } = await this.#run(line, more);
    assert.equal(code, 0, `${line}: ${err}`);
    return out;
  }

  async refuses(reason: RegExp, line: string, ...more: string[]): Promise<void> {
    const { code, err } = await this.#run(line, more);
    assert.notEqual(code, 0, line);
    assert.match(err, reason, line);
  }

  async read(line: string, ...more: string[]): Promise<Json> {
    return JSON.parse(await this.ctl(line, ...more, '-o', 'json'));
  }

  untilSink(words: string, isSo: (details: Json) => boolean): Promise<void> {
    return eventually(`sink ${words}: ${isSo}`, async () => isSo(await this.read(`sink show ${words}`)), 60_000);
  }

  /** @param request such as `GET /sinks`. */
  async http(request: string, body?: object | string, token: string = HTTP_TOKEN): Promise<{ status: number; text: string }> {
    const [method, path] = request.split(' ');
    const response = await fetch(`http://127.0.0.1:${this.process.portOf('http')}${path === '/metrics' ? '' : '/api/v1'}${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, ...(body === undefined ? {} : { 'content-type': 'application/json' }) },
      body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
    });
    const text = await response.text();
    this.answers.push(text);
    return { status: response.status, text };
  }

  async reload(toml: string): Promise<void> {
    this.file('server.toml', toml);
    this.answers.push(JSON.stringify(await askControl(this.process.dataPath, { verb: 'reload' }, 60_000)));
  }

  async dispose(): Promise<void> {
    await this.process.dispose();
    rmSync(this.folder, { recursive: true });
  }

  async #run(line: string, more: readonly string[]): Promise<Ended> {
    const ended = await run(this.process, ...line.split(' '), ...more);
    this.answers.push(ended.out, ended.err);
    return ended;
  }
}
