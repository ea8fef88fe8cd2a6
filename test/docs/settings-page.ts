import { type SettingFact, settingFacts } from '../../src/settings/reference.js';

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

\`robust-server settings WORD\` prints entries of this page, \`robust-server check FILE\` finds mistakes in a file, and \`robust-server status -o json\` says where
each value in force came from. [\`config/server.toml\`](../config/server.toml) is a commented example.

**Units.** Durations are written \`"10s"\` (\`ms s m h d\`), sizes \`"64MiB"\` (\`B kB MB GB TB KiB MiB GiB TiB\`). A number without a unit is milliseconds or bytes and
gives a warning; where that cannot be meant, as in \`session_expiry_max = 3600\`, it is refused. So is \`"6M"\`, which may mean months or minutes.

**Paths** in a file are relative to that file; those of \`--set\` and the environment are relative to the working directory. If only the working directory has the
file or the data, that place is used, with a warning. \`~/\` is the home folder.

**Secrets** can come from a file (\`token_file\`, \`password_file\`) or from a variable (\`"\${NAME}"\`): see [secrets](running.md#secrets).

**Takes effect.** *At once*: \`robust-server reload\` applies a change while clients stay connected. *After a restart*: \`reload\` names the change, and the old
value stays in force until then.
`;

export function settingsPage(): string {
  const sections = new Map<string, SettingFact[]>();
  for (const fact of settingFacts()) {
    const section = sectionOf(fact.path);
    sections.set(section, [...(sections.get(section) ?? []), fact]);
  }
  return `${HEAD}${[...sections].map(([section, facts]) => `\n## ${section}\n\n${tableOf(facts)}`).join('')}`;
}

/** `[mqtt.tcp]` or `[[streams]]`, as the table begins in a file. */
function sectionOf(path: string): string {
  const list = path.lastIndexOf('[].');
  if (list >= 0) return `[[${path.slice(0, list).replaceAll('[]', '')}]]`;
  const table = path.slice(0, Math.max(0, path.lastIndexOf('.')));
  return table === '' ? 'At the top of the file' : `[${table}]`;
}

function tableOf(facts: readonly SettingFact[]): string {
  const rows = facts.map((fact) => {
    const name = fact.path.slice(fact.path.lastIndexOf('[].') + (fact.path.includes('[].') ? 3 : 1));
    const types = fact.types.length === 0 ? '' : ` Only for ${fact.types.join(', ')}.`;
    const usual = fact.defaults.length === 0 ? 'required' : fact.defaults.map(code).join(' ');
    return `| \`${name}\` | ${cell(fact.form)} | ${usual} | ${fact.change} | ${cell(fact.meaning)}.${types} |\n`;
  });
  return `| Name | Type | Default | Takes effect | Meaning |\n| --- | --- | --- | --- | --- |\n${rows.join('')}`;
}

function code(text: string): string {
  return /^["[{\d]|^(true|false)$/.test(text) && !text.includes(' to ') ? `\`${cell(text)}\`` : text;
}

/** A table of Markdown ends a cell at each bar, and takes <name> for a tag. */
function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
}
