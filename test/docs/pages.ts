import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { statementsPage } from '../protocols/mqtt/statements/table.js';
import { alarmsPage } from './alarms-page.js';
import { dropsPage } from './drops-page.js';
import { errorsPage } from './errors-page.js';
import { portsPage } from './ports-page.js';
import { settingsPage } from './settings-page.js';

/* Pages that are made from the code: `npm run docs` writes them, and a test compares. */

export const ROOT: string = findRoot();

export const PAGES: readonly { readonly path: string; readonly text: () => string }[] = [
  { path: 'docs/settings.md', text: settingsPage },
  { path: 'docs/dropped-messages.md', text: dropsPage },
  { path: 'docs/alarms.md', text: alarmsPage },
  { path: 'docs/errors.md', text: errorsPage },
  { path: 'docs/ports.md', text: portsPage },
  { path: 'test/protocols/mqtt/statements/README.md', text: () => statementsPage(ROOT) },
];

function findRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
  return folder;
}
