# An API server notices its new client certificate in a handshake with a kubelet, and then closes that connection too
# (client-go, transport/cert_rotation.go). This request fails in place of a user's next `kubectl exec`.
# reconnect_to_kubelets CERTIFICATE API_SERVER NODE
reconnect_to_kubelets() {
  # client-go reads the files at most once a second.
  sleep 1
  # An upgrade gets a connection of its own. An API server that is down reads the files when it starts.
  curl -s -o /dev/null --max-time $((5 * TIME_FACTOR)) --http1.1 -H 'Connection: Upgrade' -H 'Upgrade: websocket' \
    --cacert "${1%/*}/ca.crt" --cert "$1" --key "${1%.crt}.key" --noproxy '*' --connect-to "::$2" \
    "https://kubernetes/api/v1/nodes/$3/proxy/healthz" || true
}
