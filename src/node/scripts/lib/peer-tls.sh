# shellcheck shell=sh
# read_credentials: sets $tls to the options of socat for a connection whose ends both have the same key.
# Standard input has a certificate and its key. They get no name, so they end with this process.
read_credentials() {
  file=$(mktemp /dev/shm/quorate-XXXXXX)
  exec 7<> "$file"
  rm "$file"
  cat >&7
  # shellcheck disable=SC2034 # for the caller
  tls=cert=/proc/$$/fd/7,cafile=/proc/$$/fd/7,verify=1,commonname=$PEER_NAME,keepalive,keepidle=15,keepintvl=5,nodelay
}
