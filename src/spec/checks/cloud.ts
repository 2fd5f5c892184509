import { invalid, type SpecFinding, type SpecPath } from '../problem.ts';
import { type CheckedMachine, listNames, type SpecView } from './view.ts';

const CLOUD: SpecPath = ['spec', 'cloud'];
const INSTANCE = /^aws:\/\/\/([^/]+)\/i-[0-9a-f]+$/;

/** AWS's controllers delete nodes whose instance they cannot find, and its volumes belong to a zone. */
export function* checkCloud({ spec, machines }: SpecView): Iterable<SpecFinding> {
  const { provider, volumes } = spec.cloud ?? {};
  if (provider === 'external' && typeof volumes === 'boolean') {
    const message = 'cloud.volumes has no effect with provider external';
    yield invalid([...CLOUD, 'volumes'], message, 'remove it, and install the CSI driver of your cloud', { at: 'key' });
  }
  if (provider !== 'aws') return;
  const nodes = machines.filter(({ role }) => role === 'control-plane' || role === 'worker');
  const nameless = nodes.filter(({ draft }) => draft.providerID === undefined);
  if (nameless.length > 0) {
    const names = listNames(nameless.map(({ title }) => title));
    const message = `cloud.provider aws needs the providerID of every node, and ${names} ${nameless.length === 1 ? 'has' : 'have'} none`;
    const fix =
      'run: quorate import terraform DIR; or write, for example: providerID: aws:///eu-central-1a/i-0123456789abcdef0';
    yield invalid([...CLOUD, 'provider'], message, fix);
  }
  for (const node of nodes) yield* checkInstance(node);
}

function* checkInstance({ draft, path, title }: CheckedMachine): Iterable<SpecFinding> {
  if (typeof draft.providerID !== 'string') return;
  const zone = INSTANCE.exec(draft.providerID)?.[1];
  if (zone === undefined) {
    const message = `providerID "${draft.providerID}" of ${title} is not the ID of an AWS instance`;
    yield invalid([...path, 'providerID'], message, 'write it as aws:///ZONE/INSTANCE-ID');
  } else if (draft.zone !== zone) {
    const message = `the instance of ${title} is in ${zone}, and volumes are found by the zone of the node`;
    yield invalid([...path, 'zone'], message, `write: zone: ${zone}`);
  }
}
