import { TLS_FIELDS } from '../../src/settings/listener-schema.js';
import { AFTER_RESTART, AT_ONCE, type SettingFact, settingFacts } from '../../src/settings/reference.js';

/* docs/settings.md, made from the schema by `npm run docs`. */

const HEAD = `# All settings

<!-- Made from the schema (src/settings) by \`npm run docs\`: change it there. -->

Every setting has a default. A setting can come from several places; later ones win:

| Source | Example |
| --- | --- |
| a settings file | \`robust-server start config.toml\` |
| \`override.toml\` in \`data_path\` | the same form |
| the environment | \`ROBUST_MQ_SERVER_MQTT_TCP_PORT=1884\` |
| the command line | \`--set mqtt.tcp.port=1884\` |

\`robust-server settings WORD\` prints entries of this page, \`robust-server check FILE\` finds mistakes in a file, and
\`robust-ctl node settings\` shows where each current value came from. [\`config/server.toml\`](../config/server.toml) is a commented example.

**Changes.** \`robust-server reload\` applies a change while clients stay connected. A setting that is marked *(restart)* keeps its old value
until the next start.

**Units.** Durations are written \`"10s"\` (\`ms s m h d\`), sizes \`"64MiB"\` (\`B kB MB GB TB KiB MiB GiB TiB\`). A number without a unit is
milliseconds or bytes and gives a warning. It is refused if another unit was clearly meant, as in \`session_expiry_max = 3600\`. So is \`"6M"\`,
which may mean months or minutes.

**Paths** in a file are relative to that file; those of \`--set\` and the environment are relative to the working directory. If a file or data
directory exists only relative to the working directory, the settings are refused. \`~/\` is the home folder.

**Secrets** can come from a file, as with \`token_file\`, or from a [variable](running.md#secrets).

**Limits for all protocols** have two names: \`[mqtt.limits]\` is also \`[limits]\`, \`[mqtt.overload]\` is also \`[overload]\`, and
\`mqtt.connections_max\` is also \`limits.connections_max\`. This page, messages and reports use the names under \`mqtt\`.
`;

const TABLE_HEAD = '| Name | Type | Default | Meaning |\n| --- | --- | --- | --- |\n';

/** Settings that many sections have alike. They are listed once, and those sections link to them. */
interface SharedTable {
  readonly title: string;
  readonly intro: string;
  readonly facts: readonly SettingFact[];
}

export function settingsPage(): string {
  const sections = new Map<string, SettingFact[]>();
  for (const fact of settingFacts()) {
    const section = sectionOf(fact.path);
    sections.set(section, [...(sections.get(section) ?? []), fact]);
  }
  const factsOf = (section: string): SettingFact[] => sections.get(section) ?? [];
  const serverNames = factsOf('[[mqtt.tls.sni]]');
  const shared: SharedTable[] = [
    {
      title: 'Listener settings',
      intro: 'Every MQTT, Kafka, AMQP and RocketMQ listener has these settings.',
      facts: factsOf('[mqtt.tcp]').filter((fact) => !['enabled', 'port'].includes(nameOf(fact))),
    },
    {
      title: 'TLS settings',
      intro: 'Every listener with TLS has these settings.',
      facts: factsOf('[mqtt.tls]').filter((fact) => nameOf(fact) in TLS_FIELDS),
    },
  ];
  const own = [...sections].filter(([, facts]) => tableOf(facts) !== tableOf(serverNames));
  return [
    HEAD,
    ...own.map(([section, facts]) => `## ${section}\n\n${sectionText(facts, shared)}`),
    ...shared.map(({ title, intro, facts }) => `## ${title}\n\n${intro}\n\n${tableOf(facts)}`),
    `Each entry of \`sni\`, such as \`[[mqtt.tls.sni]]\`, has:\n\n${tableOf(serverNames)}`,
  ].join('\n');
}

/** Returns the table of a section, with links in place of the rows that a shared table has. */
function sectionText(facts: readonly SettingFact[], shared: readonly SharedTable[]): string {
  let rest = facts;
  const links: string[] = [];
  for (const table of shared) {
    const rows = new Set(table.facts.map((fact) => rowOf(fact)));
    const same = rest.filter((fact) => rows.has(rowOf(fact)));
    if (same.length < 2) continue; // A link would be longer than the row.
    rest = rest.filter((fact) => !same.includes(fact));
    const link = `[${table.title}](#${table.title.toLowerCase().replace(' ', '-')})`;
    links.push(same.length === rows.size ? `all ${link}` : `${same.map((fact) => `\`${nameOf(fact)}\``).join(', ')} of the ${link}`);
  }
  return `${tableOf(rest)}${links.length === 0 ? '' : `\nIt also has ${links.join(' and ')}.\n`}`;
}

/** `[mqtt.tcp]` or `[[streams]]`, as the table begins in a file. */
function sectionOf(path: string): string {
  const list = path.lastIndexOf('[].');
  if (list >= 0) return `[[${path.slice(0, list).replaceAll('[]', '')}]]`;
  const table = path.slice(0, Math.max(0, path.lastIndexOf('.')));
  return table === '' ? 'At the top of the file' : `[${table}]`;
}

/** Names the types of a table once for the consecutive rows that belong to them. */
function tableOf(facts: readonly SettingFact[]): string {
  let text = TABLE_HEAD;
  let types = '';
  for (const fact of facts) {
    if (fact.types.join(', ') !== types) {
      types = fact.types.join(', ');
      text += `| **For ${types === '' ? 'all types' : types}** | | | |\n`;
    }
    text += rowOf(fact);
  }
  return text;
}

function rowOf(fact: SettingFact): string {
  const usual = fact.defaults.length === 0 ? 'required' : fact.defaults.map(code).join(' ');
  return `| \`${nameOf(fact)}\`${changeMarkOf(fact)} | ${cell(fact.form)} | ${usual} | ${cell(fact.meaning)}. |\n`;
}

function changeMarkOf({ change }: SettingFact): string {
  if (change === AT_ONCE) return '';
  return change === AFTER_RESTART ? ' *(restart)*' : ` *(${change.replace(`${AT_ONCE}, up to`, 'restart above')})*`;
}

/** Returns the name of a setting within its section. */
function nameOf({ path }: SettingFact): string {
  return path.includes('[].') ? path.slice(path.lastIndexOf('[].') + 3) : path.slice(path.lastIndexOf('.') + 1);
}

function code(text: string): string {
  return /^["[{\d]|^(true|false)$/.test(text) && !text.includes(' to ') ? `\`${cell(text)}\`` : text;
}

/** A table of Markdown ends a cell at each bar, and takes <name> for a tag. */
function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
}
