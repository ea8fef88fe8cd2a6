import { execFile } from 'node:child_process';
import { devNull } from 'node:os';
import { parseAllDocuments } from 'yaml';
import type { Kind, Stored } from './kubernetes.js';

/** Without a server, Helm would assume a version that depends on how it was built. */
const KUBERNETES_MIN = '1.30.0';
const RENDER_MS_MAX = 60_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

export type Manifest = { [K in Kind]: Stored<K> }[Kind];

/** The Helm chart is the only description of a cluster's objects. Helm only renders it: it has no credentials and stores no release. */
export class Chart {
  readonly #folder: string;
  /** One Helm process runs at a time, which bounds the operator's memory. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(folder: string) {
    this.#folder = folder;
  }

  async render(namespace: string, name: string, values: object): Promise<Manifest[]> {
    const rendered = this.#last.then(() => this.#run(namespace, name, values));
    this.#last = rendered.catch(() => null);
    return parseAllDocuments(await rendered).flatMap((document) => document.toJS() ?? []);
  }

  #run(namespace: string, name: string, values: object): Promise<string> {
    const args = ['template', `--namespace=${namespace}`, '--values=-', `--kube-version=${KUBERNETES_MIN}`, '--', name, this.#folder];
    const options = { env: { PATH: process.env.PATH, KUBECONFIG: devNull }, timeout: RENDER_MS_MAX, maxBuffer: OUTPUT_BYTES_MAX };
    return new Promise((resolve, reject) => {
      const child = execFile('helm', args, options, (error, output, complaint) => {
        if (error === null) resolve(output);
        else reject(new Error(complaint.replace(/^Error: (execution error at \S+ )?|Use --debug.*/g, '').trim() || error.message));
      });
      // The callback above reports why Helm did not read its input.
      child.stdin?.on('error', () => null).end(JSON.stringify(values));
    });
  }
}
