# Bash completion for kvorum. Subcommands, flags and choices come from the program's --help.

_kvorum() {
  local program=${1/#\~\//$HOME/} current=$2 previous=$3 help subcommands words=
  help=$("$program" --help 2>/dev/null) || return
  subcommands=$(sed -nE '/^Subcommands/,$ s/^  ([a-z][a-z-]*).*/\1/p' <<<"$help")
  if ((COMP_CWORD > 1)) && grep -qxF -e "${COMP_WORDS[1]}" <<<"$subcommands"; then
    help=$("$program" "${COMP_WORDS[1]}" --help 2>/dev/null)
  fi
  [[ $help != *"kvorum help run"* ]] || help+=$'\n'$("$program" run --help)
  if [[ $current == -* ]]; then
    words=$(awk '/^  -/ { print $1 }' <<<"$help")
  elif ((COMP_CWORD == 1)); then
    words=$subcommands
  else
    words=$(awk -v flag=",$previous," 'index("," $1 ",", flag) && $2 ~ /\|/ { print $2 }' \
      <<<"$help")
  fi
  mapfile -t COMPREPLY < <(compgen -W "${words//[,|]/ }" -- "$current" | awk '!seen[$0]++')
}

complete -o default -F _kvorum kvorum
