import { DASHBOARD_LINK } from '../../admin/questions/dashboard.js';
import { EXIT } from '../command-line.js';
import { json, secondText } from './columns.js';
import { type Verb, verb } from './verb.js';

export const DASHBOARD_VERB: Verb = verb<object>({
  verb: 'dashboard',
  summary: 'Print a link that signs in to the dashboard',
  description:
    'Print a link that signs in to the dashboard, as admin. The link can be used once. For a remote broker, print only the address',
  args: [],
  options: [],
  examples: ['dashboard', 'dashboard --data-path ./data', 'dashboard -o json'],
  covers: [DASHBOARD_LINK],
  async run({ node, form, terminal }) {
    if (node.remote !== null) {
      const url = `${node.remote.server}/dashboard/`;
      await terminal.out(form === 'json' ? json({ url }) : `${url}\n`);
      return EXIT.ok;
    }
    const link = await node.put(DASHBOARD_LINK, {});
    await terminal.out(form === 'json' ? json(link) : `${link.url}\n`);
    if (form === 'table') terminal.err(`the link can be used once, until ${secondText(link.endsAtMs)}\n`);
    return EXIT.ok;
  },
});
