import { Option } from 'commander';
import type { Silence } from '../../admin/questions/question.js';
import {
  type ObjectProblem,
  STORAGE_EVICT,
  STORAGE_GC,
  STORAGE_PROBE,
  STORAGE_STATUS,
  STORAGE_UPLOAD,
  STORAGE_VERIFY,
  type Step,
  type StreamScope,
} from '../../admin/questions/remote-storage.js';
import { EXIT } from '../command-line.js';
import { bytesText, columns, counted, durationText, json, printable } from './columns.js';
import { joinSilence, silenceText, warnOfSilence } from './node-client.js';
import { ProgressLine } from './progress-line.js';
import { problemsOf, storageStatusText } from './storage-status.js';
import { pause, type Terminal } from './terminal.js';
import { type RunCall, type TenantFlag, tenant as tenantOption, type VerbGroup, verb } from './verb.js';

/* `robust-ctl storage`. Long work is a series of short requests, and its progress goes to standard error. */

const LOOK_MS = 200;
/** A log group's new leader does not know that an upload was asked for, so the request is repeated. */
const UPLOAD_AGAIN_MS = 10_000;

interface DryRunFlag {
  readonly dryRun?: boolean;
}

const dryRun = (): Option => new Option('--dry-run', 'only show what would be removed');

export const STORAGE: VerbGroup = {
  topic: 'storage',
  summary: 'The remote store (S3, HDFS or a folder) and the streams that are tiered to it',
  verbs: [
    verb<TenantFlag>({
      verb: 'status',
      summary: 'Show the state of the store, and the local size, remote size and upload lag of tiered streams',
      args: ['[stream]'],
      options: [tenantOption()],
      examples: ['storage status', 'storage status events', 'storage status -o json'],
      covers: [STORAGE_STATUS],
      run: async (call, [stream = ''], { tenant }) => {
        const status = await call.node.put(STORAGE_STATUS, { stream, tenant });
        return await finish(call, status, storageStatusText(status), true);
      },
    }),
    verb<object>({
      verb: 'probe',
      summary: 'Test from each node what the store really does; the exit code is 1 if a check fails',
      args: [],
      options: [],
      examples: ['storage probe', 'storage probe -o json', 'storage probe --data-path ./data'],
      covers: [STORAGE_PROBE],
      run: probe,
    }),
    verb<TenantFlag & { readonly wait: boolean }>({
      verb: 'upload',
      summary: 'Upload the records that wait, and show the progress until they are in the store',
      args: ['[stream]'],
      options: [tenantOption(), new Option('--no-wait', 'only start the upload')],
      examples: ['storage upload', 'storage upload events', 'storage upload events --no-wait'],
      covers: [STORAGE_UPLOAD],
      run: (call, [stream = ''], { tenant, wait }) => upload(call, { stream, tenant }, wait),
    }),
    verb<TenantFlag & DryRunFlag>({
      verb: 'evict',
      summary: 'Remove the local copies of uploaded records in closed segments, whatever their local retention is',
      args: ['[stream]'],
      options: [tenantOption(), dryRun()],
      examples: ['storage evict --dry-run', 'storage evict', 'storage evict events'],
      covers: [STORAGE_EVICT],
      run: async (call, [stream = ''], { tenant, dryRun: isDryRun = false }) => {
        const answer = await call.node.put(STORAGE_EVICT, { stream, tenant, isDryRun });
        const hint = answer.bytes === 0 ? '; only uploaded records in closed segments can be evicted' : '';
        return await finish(call, answer, `${isDryRun ? 'would evict' : 'evicted'} ${bytesText(answer.bytes)}${hint}\n`, true);
      },
    }),
    verb<TenantFlag>({
      verb: 'verify',
      summary: 'Read every object back from the store; the exit code is 1 if one is missing or damaged',
      args: ['[stream]'],
      options: [tenantOption()],
      examples: ['storage verify', 'storage verify events', 'storage verify -o json'],
      covers: [STORAGE_VERIFY],
      run: (call, [stream = ''], { tenant }) => verify(call, { stream, tenant }),
    }),
    verb<DryRunFlag>({
      verb: 'gc',
      summary: 'Delete expired and orphaned objects whose grace period has ended',
      args: [],
      options: [dryRun()],
      examples: ['storage gc --dry-run', 'storage gc', 'storage gc -o json'],
      covers: [STORAGE_GC],
      run: (call, _args, flags) => collect(call, flags.dryRun === true),
    }),
  ],
};

async function probe(call: RunCall): Promise<number> {
  const answer = await repeat(
    call.terminal,
    (after) => call.node.put(STORAGE_PROBE, { after }),
    () => 'probing the store',
  );
  const { checks, next } = answer;
  const hasNodes = checks.some(({ node }) => node !== undefined);
  const rows = checks.map(({ node = '', check, outcome, milliseconds, detail }) => [
    ...(hasNodes ? [node] : []),
    check,
    outcome,
    durationText(milliseconds),
    detail,
  ]);
  const table = columns([...(hasNodes ? ['NODE'] : []), 'CHECK', 'RESULT', '>TIME', 'DETAIL'], rows);
  return await finish(call, answer, table, next === null && checks.every(({ outcome }) => outcome !== 'failed'));
}

async function upload(call: RunCall, scope: StreamScope, waits: boolean): Promise<number> {
  const { node, terminal } = call;
  const started = await node.put(STORAGE_UPLOAD, scope);
  if (!waits) return await finish(call, started, 'started the upload; `robust-ctl storage status` shows the lag\n', true);
  const startMs = performance.now();
  let askedMs = startMs;
  const look = async (after: string): Promise<Step & { readonly text: string }> => {
    if (after !== '') await pause(LOOK_MS, terminal.signal);
    if (performance.now() - askedMs >= UPLOAD_AGAIN_MS) {
      await node.put(STORAGE_UPLOAD, scope);
      askedMs = performance.now();
    }
    const elapsedMs = performance.now() - startMs;
    const status = await node.put(STORAGE_STATUS, scope);
    // Records that came after the request may still wait.
    const isDone = status.lagBytes === 0 || status.lagMs < elapsedMs;
    const obstacles = [...problemsOf(status).slice(0, 1), ...(status.silent.length === 0 ? [] : [silenceText(status)])];
    const text = isDone
      ? `uploaded; the store has ${bytesText(status.remoteBytes)}`
      : [`${bytesText(status.lagBytes)} left to upload`, ...obstacles].join('; ');
    return { ...status, text, next: isDone ? null : 'more' };
  };
  const { text, next, ...status } = await repeat(terminal, look, (step) => step.text);
  return await finish(call, status, next === null ? `${text}\n` : 'the upload goes on in the background\n', next === null);
}

async function verify(call: RunCall, scope: StreamScope): Promise<number> {
  const sums = { objects: 0, bytes: 0 };
  const problems: ObjectProblem[] = [];
  let silence: Silence = { silent: [] };
  const step = async (after: string): Promise<Step> => {
    const answer = await call.node.put(STORAGE_VERIFY, { ...scope, after });
    sums.objects += answer.objects;
    sums.bytes += answer.bytes;
    problems.push(...answer.problems);
    silence = joinSilence(silence, answer);
    return answer;
  };
  const intact = (): string => `${counted(sums.objects, 'intact object')} (${bytesText(sums.bytes)})`;
  const { next } = await repeat(call.terminal, step, () => `verifying: ${intact()}, ${counted(problems.length, 'problem')}`);
  const bad = problems.filter(({ fault }) => fault === 'missing' || fault === 'damaged').length;
  const isComplete = next === null && bad === problems.length && silence.silent.length === 0;
  const verdict = bad > 0 ? 'FAILED' : isComplete ? 'OK' : 'INCOMPLETE';
  const table =
    problems.length === 0
      ? ''
      : columns(
          ['OBJECT', 'PROBLEM', 'DETAIL'],
          problems.map(({ name, fault, message }) => [name, fault, message]),
        );
  const text = `${table}${verdict}: ${intact()}${bad === 0 ? '' : `, ${bad} missing or damaged`}${isComplete ? '' : '; not all objects were checked'}\n`;
  const answer = { ...sums, problems, isComplete, ...silence };
  return await finish(call, answer, text, verdict === 'OK');
}

async function collect(call: RunCall, isDryRun: boolean): Promise<number> {
  const answer = await repeat(
    call.terminal,
    (after) => call.node.put(STORAGE_GC, { after, isDryRun }),
    () => 'comparing the store with the manifests',
  );
  const { expired, orphans, bytes, waiting, faults, next } = answer;
  const lines = [
    `${isDryRun ? 'would delete' : 'deleted'} ${counted(expired, 'expired object')} and ${counted(orphans, 'orphan')} (${bytesText(bytes)})`,
    ...(waiting === 0 ? [] : [`kept ${counted(waiting, 'object')} whose grace period has not ended`]),
    ...(next === null ? [] : ['the collection goes on in the background']),
    ...faults.map((fault) => `problem: ${printable(fault)}`),
  ];
  return await finish(call, answer, `${lines.join('\n')}\n`, next === null && faults.length === 0);
}

/** Takes steps until the last one, or until Ctrl-C. @returns the answer of the step that was taken last. */
async function repeat<S extends Step>(
  terminal: Terminal,
  step: (after: string) => Promise<S>,
  progressOf: (answer: S) => string,
): Promise<S> {
  const line = new ProgressLine(terminal);
  try {
    let answer = await step('');
    while (answer.next !== null && !terminal.signal.aborted) {
      line.show(printable(progressOf(answer)));
      answer = await step(answer.next);
    }
    return answer;
  } finally {
    line.clear();
  }
}

async function finish({ form, terminal }: RunCall, answer: Silence, text: string, isOk: boolean): Promise<number> {
  await terminal.out(form === 'json' ? json(answer) : text);
  return warnOfSilence(terminal, answer) || !isOk ? EXIT.failure : EXIT.ok;
}
