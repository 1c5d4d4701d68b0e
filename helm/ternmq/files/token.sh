# shellcheck shell=bash
# Precedes the script of each Job.

# As process 1, the shell would ignore the signal, and go on after its Job is deleted.
trap 'exit 1' TERM

# Prints the first token that may write to the whole cluster. Call it for each request, because the Secret can change.
# The file has lines of TOKEN [ROLE NAME]. It is missing before Argo CD's first sync, which may create the Secret.
print_write_token() {
  local word role rest
  [[ -r ${TOKEN_FILE:-} ]] || return 0
  while read -r word role rest || [[ $word ]]; do
    if [[ $word && $word != '#'* && $role != read && "$role $rest" != *tenant=* ]]; then
      echo "$word"
      return
    fi
  done <"$TOKEN_FILE"
}
