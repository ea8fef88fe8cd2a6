import { ERROR_TABLE } from '../../src/base/errors.js';

/* docs/errors.md, made from the table of errors by `npm run docs`. */

const HEAD = `# Errors

<!-- Made from src/base/errors.ts by \`npm run docs\`: change it there. -->

An error line has a code, what happened, and what to do:

    RMQ-1003 cannot listen on 127.0.0.1:1883 (mqtt tcp): in use by pid 812. Stop the process that uses the port, or set another port (0 picks a free one).

A code never changes its meaning. Commands exit with 0 on success, 1 on failure, 2 when used wrongly, and 3 when no server runs (RMQ-1009).

| Code | Error | Usual cause | What to do |
| --- | --- | --- | --- |
`;

export function errorsPage(): string {
  const rows = Object.entries(ERROR_TABLE).map(([code, { title, cause, cure }]) => `| ${code} | ${title} | ${cause} | ${cure}. |\n`);
  return `${HEAD}${rows.join('')}`;
}
