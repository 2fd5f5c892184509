# name: api-flood
# Each client lists pods, ConfigMaps and events through the machine's own API server as fast as it answers, on one
# connection. The credentials are the machine's own and never leave it.
. lib/load.sh

# Uses admin.conf, which API Priority and Fairness limits, unlike super-admin.conf.
prepare() {
  umask 077
  for end in certificate key; do
    kubectl --kubeconfig /etc/kubernetes/admin.conf config view --raw \
      -o "jsonpath={.users[0].user.client-$end-data}" | base64 -d >"$FAULT_DIR/$end"
    [ -s "$FAULT_DIR/$end" ] || { echo "admin.conf has no $end" >&2; exit 1; }
  done
}

# curl repeats the request for each number in the URL fragment, which it does not send. One curl process thus makes 200
# requests, so the load hits the API server and not the machine.
inject() {
  url="https://$ADDRESS:$API_PORT/api/v1/{pods,configmaps,events}?limit=500#[1-200]"
  credentials="--cacert /etc/kubernetes/pki/ca.crt --cert $FAULT_DIR/certificate --key $FAULT_DIR/key"
  start_loops "$LOOPS" "curl -s -m 60 -o /dev/null $credentials '$url' || sleep 1"
}

heal() { end_loops; }

. lib/fault.sh
