// Why a kubeadm host is unhealthy, read before a rollback or a reset removes the evidence.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { hideSecrets } from '../files/changed-lines.ts';

const SCRIPT = `for pod in etcd kube-apiserver; do
  [ -e "/etc/kubernetes/manifests/$pod.yaml" ] && ! pgrep -x $pod > /dev/null || continue
  log=$(ls -t /var/log/pods/kube-system_$pod-*/$pod/*.log 2> /dev/null | head -n 1)
  [ -z "$log" ] || tail -n 2 "$log" | cut -d ' ' -f 4- | sed "s/^/$pod: /"
  [ -s "$log" ] || journalctl -u kubelet -n 2000 -o cat | grep "StartContainer.*$pod-" | grep -v BackOff |
    tail -n 1 | sed 's/.* err=/kubelet: /; s/ pod=.*//' | tr -d '\\\\'
done
systemctl is-active --quiet kubelet || journalctl -u kubelet -n 50 -o cat | grep 'command failed' | tail -n 1 | sed 's/^/kubelet: /'`;
const MAX_LINE = 400;

/** The last words of components that are down. Empty if the host does not respond. */
export async function lastWords(ctx: Context, host: Machine): Promise<readonly string[]> {
  const result = await host.exec(ctx, ['sh', '-c', SCRIPT], { allowFailure: true }).catch(() => undefined);
  const lines = (result?.stdout ?? '').split('\n').filter(Boolean);
  return lines.map((line) => `  ${hideSecrets(ctx.redactor.redact(line)).slice(0, MAX_LINE)}`);
}
