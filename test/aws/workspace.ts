// A copy of deploy/aws, and one of its examples as its user works with it: variables, tofu and quorate.
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { execa } from 'execa';
import { ROOT } from '../support/cli.ts';
import type { Emulator, Ran } from './emulator.ts';

const MODULE = 'deploy/aws';
const PLAN = 'test.tfplan';

/** Attributes that moto does not keep, so that a plan wants to set them again. */
const FORGOTTEN: Readonly<Record<string, readonly string[]>> = {
  aws_ec2_subnet_cidr_reservation: ['description'],
  aws_instance: ['vpc_security_group_ids', 'disable_api_termination'],
  aws_s3_bucket: ['tags', 'tags_all'],
  aws_vpc_security_group_egress_rule: ['description'],
  aws_vpc_security_group_ingress_rule: ['description'],
};

type Values = Readonly<Record<string, unknown>>;

interface ResourceChange {
  readonly address: string;
  readonly type: string;
  readonly change: {
    readonly actions: readonly string[];
    readonly before: Values | null;
    readonly after: Values | null;
  };
}

export interface Example {
  readonly directory: string;
  /** Runs `tofu ARGS`, and throws if it fails. Resolves to standard output. */
  readonly tofu: (...args: readonly string[]) => Promise<string>;
  /** Never throws for an exit code. */
  readonly run: (...argv: readonly string[]) => Promise<Ran>;
  readonly quorate: (...args: readonly string[]) => Promise<Ran>;
  /** Changes these variables, and keeps the others. */
  readonly set: (variables: Values) => Promise<void>;
  /** Saves test.tfplan. Resolves to lines such as `create aws_instance.machine["worker4"]`, without moto's gaps. */
  readonly plan: (...options: readonly string[]) => Promise<readonly string[]>;
  /** Applies the saved plan. */
  readonly apply: () => Promise<void>;
  /** The values in the state, by address within the module. */
  readonly state: () => Promise<Readonly<Record<string, Values>>>;
}

interface Source {
  /** Default: the working tree. */
  readonly commit?: string | undefined;
  readonly withoutExamples?: boolean;
}

/** Writes the module over the emulator's copy. Resolves to the copy's directory. */
export async function copyModule({ directory }: Emulator, { commit, withoutExamples }: Source = {}): Promise<string> {
  const copy = join(directory, MODULE);
  if (commit === undefined) {
    const isLeft = (path: string) =>
      /\/\.terraform|\.tfstate/.test(path) || (withoutExamples && path.endsWith('/examples'));
    await cp(join(ROOT, MODULE), copy, { recursive: true, filter: (path) => !isLeft(path) });
  } else {
    const archive = execa('git', ['archive', commit, MODULE], { cwd: ROOT, buffer: { stdout: false } });
    await archive.pipe('tar', ['-xC', directory]);
  }
  // AWS takes the size from the image. moto wants one.
  const bastion = await readFile(join(copy, 'bastion.tf'), 'utf8');
  await writeFile(join(copy, 'bastion.tf'), bastion.replace(/^ {4}volume_type = "gp3"\n/m, '$&    volume_size = 8\n'));
  return copy;
}

export async function openExample(aws: Emulator, name: string, commit?: string): Promise<Example> {
  const directory = join(await copyModule(aws, { commit }), 'examples', name);
  const provider = 'provider "aws" {\n  skip_metadata_api_check = true\n  s3_use_path_style = true\n}\n';
  await writeFile(join(directory, 'moto_override.tf'), provider);
  const tofu: Example['tofu'] = (...args) => aws.must(['tofu', ...args], directory);
  let variables: Values = {};
  const set: Example['set'] = (changed) => {
    variables = { ...variables, ...changed };
    return writeFile(join(directory, 'test.auto.tfvars.json'), JSON.stringify(variables));
  };
  await aws.must(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'key'], directory);
  const key = (await readFile(join(directory, 'key.pub'), 'utf8')).trim();
  await set({ ssh_public_key: key, admin_cidrs: ['203.0.113.0/24'] });
  await tofu('init');
  return {
    ...{ directory, tofu, set },
    run: (...argv) => aws.run(argv, directory),
    quorate: (...args) => aws.run([join(ROOT, 'quorate'), ...args], directory),
    plan: async (...options) => {
      await tofu('plan', `-out=${PLAN}`, ...options);
      const plan = JSON.parse(await tofu('show', '-json', PLAN)) as { resource_changes: readonly ResourceChange[] };
      return plan.resource_changes.flatMap(describeChange).sort();
    },
    apply: async () => void (await tofu('apply', PLAN)),
    state: async () => resourcesIn(await readFile(join(directory, 'terraform.tfstate'), 'utf8')),
  };
}

/** An update is followed by the names of its attributes. */
function describeChange({ address, type, change: { actions, before, after } }: ResourceChange): readonly string[] {
  const line = `${actions.join('+')} ${address.replace('module.cluster.', '')}`;
  if (['no-op', 'read'].includes(actions.join())) return [];
  if (before === null || after === null) return [line];
  const differing = Object.keys(after).filter((name) => !isDeepStrictEqual(before[name], after[name]));
  const ours = differing.filter((name) => !FORGOTTEN[type]?.includes(name));
  if (differing.length > 0 && ours.length === 0 && (actions.length === 1 || type.includes('reservation'))) return [];
  return [actions.length === 1 ? `${line}: ${ours.join(', ')}` : line];
}

interface StoredResource {
  readonly mode: string;
  readonly type: string;
  readonly name: string;
  readonly instances: readonly { readonly index_key?: string | number; readonly attributes: Values }[];
}

function resourcesIn(state: string): Readonly<Record<string, Values>> {
  const { resources } = JSON.parse(state) as { resources: readonly StoredResource[] };
  const entries = resources
    .filter(({ mode }) => mode === 'managed')
    .flatMap(({ type, name, instances }) =>
      instances.map(({ index_key: key, attributes }) => {
        return [`${type}.${name}${key === undefined ? '' : `[${JSON.stringify(key)}]`}`, attributes] as const;
      }),
    );
  return Object.fromEntries(entries);
}
