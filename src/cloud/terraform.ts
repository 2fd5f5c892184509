// What OpenTofu and Terraform say about machines: the output `quorate` of deploy/aws, or of any other module.
import * as z from 'zod';
import { messageOf, QuorateError } from '../core/errors.ts';
import { type KnownMachine, type PlannedResource, resourceChanges } from './plan-resources.ts';

export interface TerraformMachine {
  readonly name: string;
  readonly role: 'control-plane' | 'worker' | 'etcd' | 'loadbalancer';
  readonly zone?: string;
  readonly address: string;
  /** `alias`: a name for `host` in the SSH configuration that the module prints. */
  readonly ssh: { readonly host: string; readonly user?: string; readonly port?: number; readonly alias?: string };
  readonly providerID?: string;
}

/** Machines that exist. */
export interface TerraformOutputs {
  readonly kind: 'outputs';
  /** The cluster's name, for the first cluster.yaml. */
  readonly name?: string;
  /** host or host:port */
  readonly endpoint: string;
  readonly machines: readonly TerraformMachine[];
  /** A whole cluster.yaml: the first file, and later the settings to compare it with. */
  readonly clusterYaml?: string;
}

/** What a plan would do to machines that exist, by name. */
export interface TerraformPlan {
  readonly kind: 'plan';
  readonly destroys: readonly string[];
  /** Destroyed and recreated under the same name. */
  readonly replaces: readonly string[];
  /** The machines in the output before the plan. */
  readonly machines: readonly KnownMachine[];
  readonly resources: readonly PlannedResource[];
  /** The machines of the output are only known after the apply, so `destroys` is empty. */
  readonly isOutputUnknown: boolean;
  /** With -target, or with deferred changes. */
  readonly isPartial: boolean;
}

const machine = z.looseObject({
  name: z.string(),
  role: z.enum(['control-plane', 'worker', 'etcd', 'loadbalancer']),
  zone: z.string().nullish(),
  address: z.string(),
  ssh: z
    .looseObject({
      host: z.string(),
      user: z.string().nullish(),
      port: z.number().nullish(),
      alias: z.string().nullish(),
    })
    .nullish(),
  provider_id: z.string().nullish(),
});
const outputs = z.looseObject({ endpoint: z.string(), machines: z.array(machine).min(1) });

/** Values that are known only after the apply are missing; in lists they are null. */
const entry = z.looseObject({ name: z.string(), address: z.string().nullish(), provider_id: z.string().nullish() });
const change = z.looseObject({
  before: z.looseObject({ machines: z.array(entry) }).nullish(),
  after: z.looseObject({ machines: z.array(entry.partial().nullable()).optional() }).nullish(),
  after_unknown: z.unknown().optional(),
});

/**
 * Reads `terraform output -json`, `terraform output -json quorate`, and `terraform show -json` of a state or a plan.
 * Throws TERRAFORM_UNREADABLE, and PLAN_UNSAFE for a plan that failed.
 */
export function parseTerraform(text: string): TerraformOutputs | TerraformPlan {
  const document = parseJson(text);
  if (PLAN_FIELDS.some((field) => field in document && !isOutput(document[field]))) return planOf(document);
  // `show -json` has the outputs below `values`, and a state file at its top.
  const state = typeof document.lineage === 'string' ? document : asObject(document.values);
  const values = asObject(state?.outputs) ?? document;
  const own = 'machines' in document ? document : asObject(values.quorate)?.value;
  if (own === undefined) throw withoutOutput(Object.keys(values));
  const { name, endpoint, machines } = checked(outputs, own, 'quorate');
  const clusterYaml = asObject(values.cluster_yaml)?.value;
  return {
    kind: 'outputs',
    ...(typeof name === 'string' ? { name } : {}),
    endpoint,
    machines: machines.map(toMachine),
    ...(typeof clusterYaml === 'string' ? { clusterYaml } : {}),
  };
}

const PLAN_FIELDS = ['resource_changes', 'output_changes', 'planned_values', 'errored'];

/** Outputs can have any name. */
const isOutput = (value: unknown) => asObject(value)?.sensitive !== undefined;

function planOf(document: Fields): TerraformPlan {
  refuseUnusable(document);
  const { before, after, after_unknown } = checked(change, outputChangeOf(document), 'output_changes.quorate');
  const resources = checked(resourceChanges, document.resource_changes ?? [], 'resource_changes');
  const next = new Map(after?.machines?.map((entry) => [entry?.name, entry]));
  const existing = before?.machines ?? [];
  const gone = existing.filter(({ name }) => !next.has(name));
  const hasUnnamed = after_unknown === true || (!!after && (after.machines === undefined || next.has(undefined)));
  const isOutputUnknown = hasUnnamed && gone.length > 0;
  const isKept = ({ name, address, provider_id }: (typeof existing)[number]) =>
    next.get(name)?.address === address && next.get(name)?.provider_id === provider_id;
  return {
    kind: 'plan',
    destroys: isOutputUnknown ? [] : gone.map(({ name }) => name),
    replaces: existing.filter((entry) => next.has(entry.name) && !isKept(entry)).map(({ name }) => name),
    machines: existing.map(({ name, address, provider_id }) => ({
      name,
      address: address ?? undefined,
      providerID: provider_id ?? undefined,
    })),
    resources,
    isOutputUnknown,
    isPartial: document.complete === false,
  };
}

function refuseUnusable({ errored, format_version: version = '1' }: Fields): void {
  if (errored === true) {
    throw new QuorateError('PLAN_UNSAFE', 'the plan is incomplete: planning failed', {
      hint: 'fix the reported error, and plan again: tofu plan -out=FILE',
    });
  }
  if (Number.parseInt(String(version), 10) > 1) {
    throw new QuorateError('TERRAFORM_UNREADABLE', `the plan has format ${version}, and quorate reads format 1`);
  }
}

/** A plan with -target leaves out the outputs that it does not reach. */
function outputChangeOf({ output_changes, prior_state }: Fields): unknown {
  const changes = asObject(output_changes) ?? {};
  if (changes.quorate !== undefined) return changes.quorate;
  const prior = asObject(asObject(asObject(prior_state)?.values)?.outputs)?.quorate;
  if (prior === undefined) throw withoutOutput(Object.keys(changes));
  return { before: asObject(prior)?.value, after: asObject(prior)?.value };
}

function toMachine({ name, role, zone, address, ssh, provider_id }: z.infer<typeof machine>): TerraformMachine {
  const { host = address, user, port, alias } = ssh ?? {};
  return {
    name,
    role,
    ...(zone ? { zone } : {}),
    address,
    ssh: { host, ...(user ? { user } : {}), ...(port ? { port } : {}), ...(alias ? { alias } : {}) },
    ...(provider_id ? { providerID: provider_id } : {}),
  };
}

type Fields = Readonly<Record<string, unknown>>;

function asObject(value: unknown): Fields | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;
}

function parseJson(text: string): Fields {
  const hint = 'pass the output of: tofu output -json';
  if (text.trim() === '') throw new QuorateError('TERRAFORM_UNREADABLE', 'the input is empty', { hint });
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    throw new QuorateError('TERRAFORM_UNREADABLE', `the input is not JSON: ${messageOf(cause)}`, { hint, cause });
  }
  const document = asObject(value);
  if (document === undefined)
    throw new QuorateError('TERRAFORM_UNREADABLE', 'the input is not a JSON object', { hint });
  return document;
}

function checked<T extends z.ZodType>(schema: T, value: unknown, name: string): z.infer<T> {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) => `  ${[name, ...path].join('.')}: ${message}`);
  throw new QuorateError('TERRAFORM_UNREADABLE', `unexpected Terraform output\n${problems.join('\n')}`);
}

function withoutOutput(names: readonly string[]): QuorateError {
  const others = names.length === 0 ? 'there are no outputs' : `there are ${names.join(', ')}`;
  return new QuorateError('TERRAFORM_UNREADABLE', `there is no output "quorate": ${others}`, {
    hint:
      'apply the module first: tofu apply\n' +
      'if a module of yours calls it, pass its output on: output "quorate" { value = module.NAME.quorate }',
  });
}
