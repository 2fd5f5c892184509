#!/bin/sh
# A step of the test with official downloads. Reports go to $REPORTS, or to the current directory.
set -eu
usage() {
  echo 'usage: upstream.sh up|drill|restore|show CLUSTER_NAME QUORATE [OPTION...]' >&2
  exit 2
}
[ $# -ge 3 ] || usage
step=$1 cluster=$2 reports=${REPORTS:-.}
shift 2
export GOPROXY=off

case $step in
  up)
    "$@" up --yes -o json > "$reports/up.json" || { cat "$reports/up.json"; exit 1; }
    "$@" artifacts list
    node -e 'const { official, built } = JSON.parse(fs.readFileSync(0)).components;
      assert(official > 0 && built === 0, "not all components are official downloads")' < "$reports/up.json"
    ;;
  drill) "$@" drill run api-server-kill --light-probes --yes --html "$reports/drill.html" ;;
  restore)
    # Nothing listens there, so every download fails.
    export HTTPS_PROXY=http://127.0.0.1:1
    "$@" kubectl create configmap upstream --from-literal=word=kept
    "$@" backup save
    "$@" kubectl delete configmap upstream
    "$@" backup rehearse
    "$@" restore latest --confirm "$cluster"
    "$@" health --wait
    [ "$("$@" kubectl get configmap upstream -o 'jsonpath={.data.word}')" = kept ]
    ;;
  show)
    "$@" status || true
    "$@" runs show
    ;;
  *) usage ;;
esac
