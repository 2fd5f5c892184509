// Options of every command that can take artifacts from a bundle.
import { Option } from 'commander';
import { type BundleOpener, lazyBundle } from '../../artifacts/bundle/open.ts';

export const BUNDLE_OPTIONS: readonly Option[] = [
  new Option('--bundle <dir>', 'look for artifacts in this directory before the network'),
  bundleKeyOption(),
];

/** Also read from the environment, so that signatures can be required for all commands at once. */
export function bundleKeyOption(): Option {
  return new Option('--bundle-key <file>', 'the public key that must have signed the bundle').env('QUORATE_BUNDLE_KEY');
}

export interface BundleFlags {
  readonly bundle?: string;
  readonly bundleKey?: string;
}

export function bundleFromFlags({ bundle, bundleKey }: BundleFlags): { readonly bundle?: BundleOpener } {
  return bundle === undefined ? {} : { bundle: lazyBundle(bundle, bundleKey) };
}
