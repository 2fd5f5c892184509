// metrics-server has the usage of every node, and Prometheus scrapes its targets and reaches Alertmanager.
import { hasCode, messageOf } from '../../../core/errors.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames, firstLine, parseJson } from '../../../core/text.ts';
import {
  ALERTMANAGER_PORT,
  JOBS,
  MONITORING_NAMESPACE,
  monitoringServiceIps,
  PROMETHEUS_PORT,
} from '../../../node/addons/monitoring/names.ts';
import { hasJustStarted } from '../../findings/starting.ts';
import { httpStatus } from '../../kube/client.ts';
import { readyNodes } from '../../network/network.ts';
import { askFromMachine } from './ask.ts';
import { type AddonCheck, type AddonCheckInput, type AddonProblem, listCustom, logsOf, type Named } from './check.ts';

export const collectUsage: AddonCheck = {
  id: 'metrics',
  title: 'metrics-server has the usage of every node',
  addon: 'metrics',
  name: 'metrics-server',
  pods: { namespace: 'kube-system', names: ['metrics-server'] },
  run: async (input) => {
    const { fleet, observed } = input;
    const nodes = readyNodes(fleet.spec, observed).filter(({ name }) => !hasJustStarted(observed, name));
    try {
      const measured = (await listCustom<Named>(input, 'metrics.k8s.io/v1beta1/nodes')).map(
        ({ metadata }) => metadata?.name,
      );
      const missing = nodes.map(({ name }) => name).filter((name) => !measured.includes(name));
      const found = `metrics-server cannot scrape the kubelet of ${abbreviateNames(missing)}`;
      const problems = missing.length === 0 ? [] : [{ found, ...logsOf('kube-system', 'deployment/metrics-server') }];
      return { summary: count(measured.length, 'node'), problems };
    } catch (error) {
      if (!hasCode(error, 'KUBE_FAILED', 'API_UNREACHABLE') || ![404, 503].includes(httpStatus(error) ?? 0))
        throw error;
      const found = `the metrics API does not answer, so kubectl top and autoscalers fail: ${firstLine(messageOf(error))}`;
      const command = 'quorate kubectl describe apiservice v1beta1.metrics.k8s.io';
      return {
        summary: '',
        problems: [{ found, command, kind: 'inspect', does: 'shows why the API server does not reach metrics-server' }],
      };
    }
  },
};

interface Target {
  readonly labels: { readonly job: string; readonly instance: string };
  readonly health: string;
  readonly lastError: string;
}

interface TargetsResponse {
  readonly data?: { readonly activeTargets?: readonly Target[] };
}

const MONITORING = `quorate kubectl -n ${MONITORING_NAMESPACE}`;
const SHOW_SERVICES = {
  command: `${MONITORING} get service,endpointslices,networkpolicies`,
  kind: 'inspect' as const,
  does: 'shows whether the Services have endpoints, and what may block them',
};

export const scrapeTargets: AddonCheck = {
  id: 'scrapes',
  title: 'Prometheus scrapes the cluster and reaches Alertmanager',
  addon: 'monitoring',
  name: 'Prometheus',
  pods: { namespace: MONITORING_NAMESPACE, names: ['prometheus', 'alertmanager'] },
  run: async (input) => {
    const address = hostPort(monitoringServiceIps(input.fleet.spec).prometheus, PROMETHEUS_PORT);
    const { body, error } = await askFromMachine(input, [`http://${address}/api/v1/targets?state=active`]);
    const targets = (parseJson(body) as TargetsResponse | undefined)?.data?.activeTargets;
    if (targets === undefined) {
      const found = `Prometheus does not answer: ${error ?? 'its response lists no targets'}`;
      return { summary: '', problems: [{ found, ...SHOW_SERVICES }] };
    }
    const up = targets.filter(({ health }) => health === 'up');
    return {
      summary: `${up.length} of ${count(targets.length, 'target')}`,
      problems: [...unscrapedJobs(targets), ...(await undiscoveredAlertmanager(input, targets))],
    };
  },
};

/** Prometheus' own list of Alertmanagers proves nothing: it always has the fixed address. */
async function undiscoveredAlertmanager(
  input: AddonCheckInput,
  targets: readonly Target[],
): Promise<readonly AddonProblem[]> {
  if (targets.some(({ labels }) => labels.job === JOBS.alertmanager)) return [];
  const address = hostPort(monitoringServiceIps(input.fleet.spec).alertmanager, ALERTMANAGER_PORT);
  const { error } = await askFromMachine(input, [`http://${address}/-/ready`, '--fail']);
  const found =
    error === undefined
      ? 'Prometheus finds no Alertmanager in DNS, so each alert reaches only one replica'
      : `Prometheus finds no Alertmanager, so no alert is sent: ${error}`;
  return [{ found, ...SHOW_SERVICES }];
}

/** One target that is down is that machine's fault, and has an alert. */
function unscrapedJobs(targets: readonly Target[]): readonly AddonProblem[] {
  const unscraped = [JOBS.etcd, JOBS.apiServer, JOBS.kubelet, JOBS.node, JOBS.alertmanager].flatMap((job) => {
    const own = targets.filter(({ labels }) => labels.job === job);
    return own.length > 0 && own.every(({ health }) => health === 'down') ? { job, why: own[0]?.lastError } : [];
  });
  const [first] = unscraped;
  if (first === undefined) return [];
  const found = `Prometheus scrapes no target of ${unscraped.map(({ job }) => job).join(', ')}: ${first.why}`;
  const command = /40[13]/.test(first.why ?? '')
    ? 'quorate kubectl get clusterrolebindings -l app.kubernetes.io/managed-by=quorate -o wide'
    : `${MONITORING} get networkpolicies`;
  return [{ found, command, kind: 'inspect', does: 'shows what lets Prometheus read its targets' }];
}
