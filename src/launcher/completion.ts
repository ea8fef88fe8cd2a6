import type { Command } from 'commander';
import { splitLine } from './shared-options.js';

/*
  Shell completion. The scripts call `PROGRAM __complete WORD...` with the words before the cursor, and get one candidate on each line, so
  they never go out of date. Without a matching candidate the shell completes file names. No broker is contacted.
*/

export const COMPLETE = '__complete';
export const SHELLS: readonly string[] = ['bash', 'zsh', 'fish'];
export const COMPLETION_SUMMARY = 'Print the script that completes robust-ctl and robust-server in a shell';
export const COMPLETION_EXAMPLES = [
  'completion bash > ~/.robustmq.bash',
  'completion zsh > ~/.robustmq.zsh',
  'completion fish > ~/.config/fish/conf.d/robustmq.fish',
] as const;

export const COMPLETION_SCRIPTS: Readonly<Record<string, string>> = {
  // COMP_WORDS is split at = and :, so the line is split again.
  bash: `_robustmq() {
  local -a words
  local candidate
  read -ra words <<< "\${COMP_LINE:0:COMP_POINT}."
  COMPREPLY=()
  while IFS= read -r candidate; do
    [[ $candidate == "$2"* && ( $2 == -* || $candidate != -* ) ]] && COMPREPLY+=("$candidate")
  done < <("$1" ${COMPLETE} "\${words[@]:1:\${#words[@]}-2}" 2>/dev/null)
  return 0
}
complete -o default -F _robustmq robust-ctl robust-server
`,
  zsh: `_robustmq() {
  local -a candidates
  candidates=(\${(f)"$("\${words[1]}" ${COMPLETE} "\${(@)words[2,CURRENT-1]}" 2>/dev/null)"})
  [[ $PREFIX == -* ]] || candidates=(\${candidates:#-*})
  compadd -a candidates || _files
}
compdef _robustmq robust-ctl robust-server
`,
  fish: `function __robustmq_complete
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  set -l candidates ($words[1] ${COMPLETE} $words[2..] 2>/dev/null)
  string match -q -- '-*' "$current"; or set candidates (string match -v -- '-*' $candidates)
  if set -q candidates[1]
    printf '%s\\n' $candidates
  else
    __fish_complete_path "$current"
  end
end
complete -c robust-ctl -c robust-server -f -a '(__robustmq_complete)'
`,
};

/** Descends as far as the words name commands. @returns that command, and the number of words that name it. */
export function commandAt(command: Command, words: readonly string[], depth = 0): { readonly command: Command; readonly depth: number } {
  const below = command.commands.find((known) => known.name() === words[depth]);
  return below === undefined ? { command, depth } : commandAt(below, words, depth + 1);
}

/** The words that may follow the arguments. @param leading the options that may stand before a command. */
export function candidatesAfter(program: Command, args: readonly string[], leading: Command['options']): readonly string[] {
  const { words } = splitLine(args);
  const { command, depth } = commandAt(program, words);
  const options = command.commands.length > 0 ? leading : command.options;
  const last = args.at(-1) ?? '';
  const open = options.find(({ long, short, required }) => required && (long === last || short === last));
  if (open !== undefined) return open.argChoices ?? [];
  const argument = command.registeredArguments.at(words.length - depth)?.name() ?? '';
  return [
    ...(depth === words.length ? command.commands.map((below) => below.name()) : []),
    ...(argument.includes('|') ? argument.split('|') : []),
    ...options.flatMap(({ long, hidden }) => (long === undefined || hidden ? [] : [long])),
    '--help',
  ];
}
