# name: last-errors
# Prints the last log lines of etcd, the API server and the kubelet, if they are down.
# shellcheck disable=SC2012,SC1003 # the kubelet names the files; tr deletes backslashes
for pod in etcd kube-apiserver; do
  [ -e "/etc/kubernetes/manifests/$pod.yaml" ] && ! pgrep -x $pod > /dev/null || continue
  log=$(ls -t /var/log/pods/kube-system_$pod-*/$pod/*.log 2> /dev/null | head -n 1)
  [ -z "$log" ] || tail -n 2 "$log" | cut -d ' ' -f 4- | sed "s/^/$pod: /"
  [ -s "$log" ] || journalctl -u kubelet -n 2000 -o cat | grep "StartContainer.*$pod-" | grep -v BackOff |
    tail -n 1 | sed 's/.* err=/kubelet: /; s/ pod=.*//' | tr -d '\\'
done
systemctl is-active --quiet kubelet ||
  journalctl -u kubelet -n 50 -o cat | grep 'command failed' | tail -n 1 | sed 's/^/kubelet: /'
