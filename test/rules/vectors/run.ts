import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkFunctions, checkStatements, type Outcome } from './examples.js';

/* npm run rule-vectors -- FOLDER. It reports and does not judge, because some examples contradict the text around them. */

function report(title: string, outcomes: readonly Outcome[]): void {
  const counts = new Map<string, number>();
  for (const { example, verdict, detail } of outcomes) {
    counts.set(verdict, (counts.get(verdict) ?? 0) + 1);
    if (detail !== '') process.stdout.write(`${verdict}: ${example}\n    ${detail}\n`);
  }
  process.stdout.write(`${title}: ${[...counts].map(([verdict, count]) => `${count} ${verdict}`).join(', ')}\n\n`);
}

const folder = join(process.argv[2] ?? '.', 'en_US/data-integration');
if (!existsSync(folder)) {
  process.stderr.write('Usage: npm run rule-vectors -- FOLDER, where FOLDER is a clone of github.com/emqx/emqx-docs\n');
  process.exit(2);
}
// The examples were written in this zone.
process.env.TZ = 'Asia/Shanghai';
const pages = readdirSync(folder)
  .filter((name) => /^rule-sql-.*\.md$/.test(name))
  .map((name) => readFileSync(join(folder, name), 'utf8'));
report('Functions', pages.flatMap(checkFunctions));
report('Statements', pages.flatMap(checkStatements));
