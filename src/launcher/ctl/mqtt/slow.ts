import { Option } from 'commander';
import { SLOW_LIST, SLOW_SUBSCRIBERS } from '../../../admin/questions/mqtt-slow.js';
import { EXIT } from '../../command-line.js';
import { columns, json, numberText, secondText } from '../columns.js';
import { warnOfSilence } from '../node-client.js';
import { type LimitFlag, limit, type VerbGroup, verb } from '../verb.js';

export const SLOW: VerbGroup = {
  topic: 'slow',
  summary: 'Slow subscribers',
  verbs: [
    verb<LimitFlag & { readonly tenant: string }>({
      verb: 'list',
      summary: 'List the slowest pairs of client and topic (mqtt.slow_subscriptions)',
      args: [],
      options: [limit(), new Option('--tenant <name>', 'only this tenant').default('')],
      examples: ['mqtt slow list', 'mqtt slow list --limit 10', 'mqtt slow list -o json'],
      covers: [SLOW_LIST, SLOW_SUBSCRIBERS],
      run: async ({ node, form, terminal }, _args, flags) => {
        const answer = await node.put(SLOW_SUBSCRIBERS, { tenant: flags.tenant, limit: flags.limit });
        if (form === 'json') await terminal.out(json(answer));
        else {
          const rows = answer.items.map(({ clientId, topic, longestMs, lastMs, count, lastAtMs }) => [
            ...[clientId, topic, numberText(longestMs), numberText(lastMs), numberText(count), secondText(lastAtMs)],
          ]);
          await terminal.out(columns(['CLIENT ID', 'TOPIC', '>LONGEST MS', '>LAST MS', '>COUNT', 'LAST'], rows));
          if (!answer.isMeasured) terminal.err('slow subscriptions are not measured; set mqtt.slow_subscriptions.enabled = true\n');
        }
        return warnOfSilence(terminal, answer) ? EXIT.failure : EXIT.ok;
      },
    }),
  ],
};
