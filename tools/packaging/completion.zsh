#compdef kvorum
# Zsh completion for kvorum. Subcommands, flags and choices come from the program's --help.

local help
local -a subcommands found
help=$(${~words[1]} --help 2>/dev/null) || return
subcommands=($(sed -nE '/^Subcommands/,$ s/^  ([a-z][a-z-]*).*/\1/p' <<<$help))
if ((CURRENT > 2)) && [[ -n ${(M)subcommands:#$words[2]} ]]; then
  help=$(${~words[1]} $words[2] --help 2>/dev/null)
fi
[[ $help != *"kvorum help run"* ]] || help+=$'\n'$(${~words[1]} run --help)
if [[ $PREFIX == -* ]]; then
  found=($(awk '/^  -/ { print $1 }' <<<$help | tr , ' '))
elif ((CURRENT == 2)); then
  found=($subcommands)
else
  found=($(awk -v flag=",$words[CURRENT-1]," 'index("," $1 ",", flag) && $2 ~ /\|/ { print $2 }' \
    <<<$help | tr '|' ' '))
fi
compadd -a found || _files
