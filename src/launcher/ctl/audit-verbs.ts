import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Option } from 'commander';
import { AUDIT_LIST, type AuditPage } from '../../admin/questions/audit.js';
import { PAGE_MAX } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { auditEntries } from '../../telemetry/audit/audit-entries.js';
import { latestAudit, verifyAudit } from '../../telemetry/audit/audit-log.js';
import { EXIT } from '../command-line.js';
import { auditTable } from './audit-rows.js';
import { json, numberText } from './columns.js';
import { type RunCall, type VerbGroup, verb, wholeNumber } from './verb.js';

interface CountFlag {
  readonly count: number;
}

/** Of one event: a change by an operator has two. */
const RECORDS_MAX = 2;

/** `robust-ctl audit`: reads the files of a local broker, whether or not it runs. */
export const AUDIT: VerbGroup = {
  topic: 'audit',
  summary: 'The audit log: refused requests, and changes by operators',
  verbs: [
    verb<CountFlag>({
      verb: 'tail',
      summary: 'Show the latest events of the audit log: who did what, and the outcome',
      description: 'Show the latest events of the audit log: who did what, and the outcome. With -o json the raw records are printed',
      args: [],
      options: [new Option('-n, --count <count>', 'number of events').argParser(wholeNumber).default(20)],
      examples: ['audit tail', 'audit tail --count 100', 'audit tail -o json'],
      covers: [AUDIT_LIST],
      faultOf: (_args, { count }) => (count === 0 ? '--count must be at least 1' : null),
      async run(call, _args, { count }) {
        if (call.form === 'json') {
          const lines = await latestLines(call, count);
          await call.terminal.out(lines.map((line) => `${line}\n`).join(''));
          return EXIT.ok;
        }
        const entries = auditEntries(await latestLines(call, count * RECORDS_MAX)).slice(-count);
        await call.terminal.out(auditTable(entries));
        return EXIT.ok;
      },
    }),
    verb<object>({
      verb: 'verify',
      summary: 'Verify that the audit log was not changed',
      description: 'Verify that the audit log was not changed. Exits with 1 if it was',
      args: [],
      options: [],
      examples: ['audit verify', 'audit verify --data-path ./data', 'audit verify -o json'],
      async run(call) {
        const check = verifyAudit(directoryOf(call));
        const { fault } = check;
        const size = `${numberText(check.lines)} lines in ${numberText(check.files)} files`;
        const text = fault === null ? `OK: ${size}, unmodified` : `damaged: ${fault.file}, line ${fault.line}: ${fault.why}`;
        await call.terminal.out(call.form === 'json' ? json(check) : `${text}\n`);
        return fault === null ? EXIT.ok : EXIT.failure;
      },
    }),
  ],
};

/** The latest records, oldest first. Those of a remote broker lack the hashes that chain them. */
async function latestLines(call: RunCall, count: number): Promise<readonly string[]> {
  if (call.node.remote === null) return latestAudit(directoryOf(call), count);
  const lines: string[] = [];
  let after: string | null = '';
  while (after !== null && lines.length < count) {
    const page: AuditPage = await call.node.put(AUDIT_LIST, {
      after,
      limit: Math.min(PAGE_MAX, count - lines.length),
      match: '',
      event: '',
    });
    for (const { seq, atMs, event, fields } of page.items) lines.push(JSON.stringify({ seq, time: new Date(atMs), event, ...fields }));
    after = page.next;
  }
  return lines.reverse();
}

function directoryOf({ node }: RunCall): string {
  const directory = join(node.dataPath, 'audit');
  if (existsSync(directory)) return directory;
  throw new BrokerError('RMQ-1005', `${directory}: there is no audit log`, {
    cure: 'Pass the data_path of the broker with --data-path, and check that audit.enabled is true',
  });
}
