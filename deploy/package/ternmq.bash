# shellcheck shell=bash
# Completes ternmq's options, and the keys after --set. Elsewhere the shell offers files.
_ternmq() {
  local word=${COMP_WORDS[COMP_CWORD]} words=
  if [ "${COMP_WORDS[COMP_CWORD - 1]}" = --set ]; then
    words=$("${COMP_WORDS[0]}" --help-config 2>/dev/null | sed -n 's/^| .\([a-z0-9_.]*\). |.*/\1=/p')
    compopt -o nospace 2>/dev/null
  elif [[ $word == -* ]]; then
    words=$("${COMP_WORDS[0]}" --help 2>/dev/null | sed -n 's/^  \(-.,\)\?\(--[a-z-]*\).*/\2/p')
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _ternmq ternmq
