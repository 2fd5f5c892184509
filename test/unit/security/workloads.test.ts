// Controls of section 5: rights, pods and namespaces of users.
import { describe, expect, it } from 'vitest';
import { type CheckedControl, evaluateControls } from '../../../src/security/check.ts';
import { CONTROLS } from '../../../src/security/controls/index.ts';
import type { SecurityFacts } from '../../../src/security/machine.ts';
import type { ClusterObjects, Pod } from '../../../src/security/objects.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { changed, EMPTY, hardened } from './clusters.ts';

const spec = makeSpec({ controlPlanes: 1, workers: 0 });

function check(objects: Partial<ClusterObjects>, machine: SecurityFacts = hardened('cp1')) {
  const seen = { spec, machines: [machine], objects: { ...EMPTY, ...objects }, silent: [] };
  const { controls } = evaluateControls(CONTROLS, seen, ['cp1']);
  return (cis: string) => controls.find((control) => control.cis === cis) as CheckedControl;
}

const found = ({ evidence }: CheckedControl) => evidence.map((each) => each.found).join('; ');

const RBAC = 'rbac.authorization.k8s.io';
/** The subject gets the rules through a role of its own. */
const granting = (
  subject: object,
  ...rules: readonly (readonly [group: string, resource: string, verb: string])[]
) => ({
  roles: [
    ...EMPTY.roles,
    {
      metadata: { name: 'own' },
      rules: rules.map(([group, resource, verb]) => ({ apiGroups: [group], resources: [resource], verbs: [verb] })),
    },
  ],
  bindings: [
    ...EMPTY.bindings,
    {
      metadata: { name: 'own' },
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: 'own' },
      subjects: [subject as { kind: string; name: string }],
    },
  ],
});

describe('RBAC permissions', () => {
  const ALICE = { kind: 'User', name: 'alice' };

  it('do not count when Kubernetes or quorate holds them', () => {
    const of = check({});
    const all = ['5.1.1', '5.1.2', '5.1.3', '5.1.4', '5.1.8', '5.1.9', '5.1.10', '5.1.11', '5.1.12', '5.1.13'];
    expect(all.filter((cis) => of(cis).state !== 'passed')).toEqual([]);
  });

  it.each([
    ['5.1.2', '', 'secrets', 'list'],
    ['5.1.4', '', 'pods', 'create'],
    ['5.1.8', RBAC, 'clusterroles', 'escalate'],
    ['5.1.8', '', 'users', 'impersonate'],
    ['5.1.9', '', 'persistentvolumes', 'create'],
    ['5.1.10', '', 'nodes/proxy', 'get'],
    ['5.1.11', 'certificates.k8s.io', 'certificatesigningrequests/approval', 'update'],
    ['5.1.12', 'admissionregistration.k8s.io', 'mutatingwebhookconfigurations', 'patch'],
    ['5.1.13', '', 'serviceaccounts/token', 'create'],
  ] as const)('%s finds who has %s/%s %s', (cis, group, resource, verb) => {
    const control = check(granting(ALICE, [group, resource, verb]))(cis);
    expect([control.state, found(control)]).toEqual(['yours', 'User alice']);
    expect(check(granting(ALICE, [group, resource, 'other']))(cis).state).toBe('passed');
    expect(check(granting(ALICE, ['*', '*', '*']))(cis).state).toBe('yours');
  });

  it('count for user-created accounts in kube-system, and for groups that include everybody', () => {
    const secrets = ['', 'secrets', 'get'] as const;
    const tiller = { kind: 'ServiceAccount', name: 'tiller', namespace: 'kube-system' };
    expect(found(check(granting(tiller, secrets))('5.1.2'))).toBe('ServiceAccount kube-system/tiller');
    const all = { kind: 'Group', name: 'system:authenticated' };
    expect(found(check(granting(all, secrets))('5.1.2'))).toBe('Group system:authenticated');
  });

  it('are listed by role for wildcards, and by subject for cluster-admin', () => {
    expect(found(check(granting(ALICE, ['', '*', 'get']))('5.1.3'))).toBe('own');
    const roleRef = { apiGroup: RBAC, kind: 'ClusterRole', name: 'cluster-admin' };
    const bindings = [...EMPTY.bindings, { metadata: { name: 'ops' }, roleRef, subjects: [ALICE] }];
    expect(found(check({ bindings })('5.1.1'))).toBe('User alice');
  });
});

const pod = (fields: object, container: object = {}): Pod => ({
  metadata: { name: 'app', namespace: 'default' },
  spec: { containers: [{ name: 'app', ...container }], ...fields },
});

describe('Pod Security', () => {
  it.each([
    ['5.2.2', pod({}, { securityContext: { privileged: true } })],
    ['5.2.3', pod({ hostPID: true })],
    ['5.2.4', pod({ hostIPC: true })],
    ['5.2.5', pod({ hostNetwork: true })],
    ['5.2.6', pod({})],
    ['5.2.7', pod({})],
    ['5.2.8', pod({})],
    ['5.2.9', pod({}, { securityContext: { capabilities: { drop: ['NET_RAW'] } } })],
    ['5.2.10', pod({ securityContext: { windowsOptions: { hostProcess: true } } })],
    ['5.2.11', pod({ volumes: [{ name: 'etc', hostPath: { path: '/etc' } }] })],
    ['5.2.12', pod({}, { ports: [{ containerPort: 80, hostPort: 80 }] })],
  ])('%s names the pods that a stricter level would refuse', (cis, bad) => {
    const securityContext = { allowPrivilegeEscalation: false, runAsNonRoot: true, capabilities: { drop: ['ALL'] } };
    expect(found(check({ pods: [bad] })(cis))).toBe('not enforced in default; 1 pod would be refused: default/app');
    expect(found(check({ pods: [pod({}, { securityContext })] })(cis))).toBe(
      'not enforced in default; no pod would be refused',
    );
  });

  it('passes by a label of the namespace, up to its level', () => {
    const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
    const of = check({ namespaces: [{ metadata: { name: 'default', labels } }] });
    expect(['5.2.1', '5.2.2', '5.2.6'].map((cis) => of(cis).state)).toEqual(['passed', 'passed', 'yours']);
  });

  it('passes by the defaults of the API server, except in exempt namespaces', () => {
    const machine = hardened('cp1');
    const api = machine.programs['kube-apiserver'];
    const withDefaults = (namespaces: readonly string[]) => {
      const configuration = { defaults: { enforce: 'restricted' }, exemptions: { namespaces } };
      const content = { plugins: [{ name: 'PodSecurity', configuration }] };
      const files = { ...api?.files, 'admission-control-config-file': { content, isStale: false } };
      return { ...machine, programs: { ...machine.programs, 'kube-apiserver': { flags: api?.flags ?? {}, files } } };
    };
    expect(check({}, withDefaults([]))('5.2.7').state).toBe('passed');
    expect(found(check({}, withDefaults(['default']))('5.2.7'))).toContain('not enforced in default');
  });
});

describe('workloads', () => {
  it.each([
    ['5.1.5', pod({})],
    ['5.1.6', pod({ serviceAccountName: 'own' })],
    ['5.4.1', pod({}, { envFrom: [{ secretRef: { name: 'login' } }] })],
    ['5.6.2', pod({ securityContext: { seccompProfile: { type: 'Unconfined' } } })],
    ['5.6.3', pod({})],
    ['5.6.4', pod({})],
  ])('%s names the pods', (cis, bad) => {
    const control = check({ pods: [bad] })(cis);
    expect([control.state, found(control)]).toEqual(['yours', expect.stringContaining('default/app')]);
    expect(check({ pods: EMPTY.pods })(cis).state).toBe('passed');
  });

  it('need no seccomp profile of their own where kubelets have a default', () => {
    const without = changed(hardened('cp1'), {}, { seccompDefault: false });
    expect(check({ pods: [pod({})] })('5.6.2').state).toBe('passed');
    expect(check({ pods: [pod({})] }, without)('5.6.2').state).toBe('yours');
  });

  it('are isolated by a network that enforces policies, and a policy in each namespace', () => {
    expect(found(check({})('5.3.1'))).toBe('flannel does not enforce them');
    expect(check({ daemons: ['cilium'] })('5.3.1').state).toBe('passed');
    expect(found(check({})('5.3.2'))).toBe('default has none');
    expect(check({ isolated: ['default'] })('5.3.2').state).toBe('passed');
  });
});
