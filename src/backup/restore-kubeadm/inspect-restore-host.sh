# name: inspect-restore-host
# Prints which of the things that a backup needs this host has. Arguments: program:NAME:PATH, user:NAME, or
# peer:HOST:PORT for an etcd member that must be off.
. lib/describe-program.sh

for wanted; do
  rest=${wanted#*:}
  case $wanted in
    program:*) describe_program "${rest%%:*}" "${rest#*:}" ;;
    user:*) ! id -u -- "$rest" >/dev/null 2>&1 || printf 'user\t%s\n' "$rest" ;;
    peer:*)
      ! timeout $((3 * TIME_FACTOR)) bash -c ': <> "/dev/tcp/$0/$1"' "${rest%:*}" "${rest##*:}" 2>/dev/null ||
        printf 'peer\t%s\n' "$rest" ;;
  esac
done
