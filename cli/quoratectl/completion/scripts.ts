/** The completion scripts: bash, zsh and fish ask the program at each Tab, PowerShell's script has the words in it. */
import type { Command } from 'commander';
import { pathOf } from '../command-line/command-names.js';
import { optionsOf } from '../command-line/unknown-flags.js';

/** bash inserts candidates unchanged, so the program quotes them and omits the part that is already typed. */
const bash = `# bash completion for quoratectl
_quoratectl() {
  local program="\${1/#\\~/$HOME}"
  mapfile -t COMPREPLY < <("$program" __complete bash "$COMP_WORDBREAKS" "\${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
  [[ "\${COMPREPLY[0]}" == files ]] && compopt -o default
  COMPREPLY=("\${COMPREPLY[@]:1}")
  [[ "\${#COMPREPLY[@]}" == 1 && "\${COMPREPLY[0]}" == *[/=] ]] && compopt -o nospace
}
complete -F _quoratectl quoratectl
`;

const zsh = `#compdef quoratectl
_quoratectl() {
  local program="\${\${(Q)words[1]}/#\\~/$HOME}" line
  local -a lines open plain named shown
  lines=("\${(@f)$("$program" __complete zsh "\${(@Q)words[1,CURRENT-1]}" "\${(Q)PREFIX}" 2>/dev/null)}")
  if [[ "$lines[1]" == files ]]; then
    [[ "$PREFIX" == --*=* ]] && compset -P '*='
    _files
    return
  fi
  for line in "\${(@)lines[2,-1]}"; do
    case "$line" in
      *[/=]$'\\t'*) open+=("\${line%%$'\\t'*}") ;;
      *$'\\t') plain+=("\${line%$'\\t'}") ;;
      *) named+=("\${line%%$'\\t'*}"); shown+=("\${line/$'\\t'/  }") ;;
    esac
  done
  compadd -S '' -a open
  compadd -a plain
  compadd -l -d shown -a named
}
compdef _quoratectl quoratectl
`;

const fish = `# fish completion for quoratectl
function __quoratectl_offers
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  set -l program (string replace -r '^~' $HOME -- $words[1])
  set -l lines ($program __complete fish $words "$current" 2>/dev/null)
  if test "$lines[1]" = files
    set -l flag (string match -r -- '^--[^=]*=' "$current")
    string replace -r -- '^' "$flag" (__fish_complete_path (string replace -r '^--[^=]*=' '' -- "$current"))
  else
    set -e lines[1]
    printf '%s\\n' $lines
  end
end
complete -c quoratectl -e
complete -c quoratectl -f -a '(__quoratectl_offers)'
`;

const powershellQuoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;

function powershellChoices(command: Command): readonly string[] {
  const flags = optionsOf(command).map((option) => `--${option.name()}`);
  const words = [...command.commands.map((each) => each.name()), ...flags, '--help'].join(' ');
  const own = `    ${powershellQuoted(`/${pathOf(command).join(' ')}`)} = ${powershellQuoted(words)}`;
  return [own, ...command.commands.flatMap(powershellChoices)];
}

const powershell = (program: Command): string => `# PowerShell completion for quoratectl
Register-ArgumentCompleter -Native -CommandName 'quoratectl' -ScriptBlock {
  param($wordToComplete, $commandAst, $cursorPosition)
  $choices = @{
${powershellChoices(program).join('\n')}
  }
  $path = ''
  foreach ($element in $commandAst.CommandElements | Select-Object -Skip 1) {
    $candidate = ("$path " + $element.ToString()).Trim()
    if ($choices.ContainsKey("/$candidate")) { $path = $candidate }
  }
  $choices["/$path"].Split(' ') | Where-Object { $_ -like "$wordToComplete*" } | ForEach-Object {
    [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
  }
}
`;

export const scripts = { bash: () => bash, zsh: () => zsh, fish: () => fish, powershell } as const;
