// Environment variables that change how artifacts are obtained.

export function isEnvEnabled(name: 'QUORATE_REQUIRE_SIGNATURES' | 'QUORATE_BUILD_IF_INTERRUPTED'): boolean {
  return !['', '0', 'false'].includes(process.env[name] ?? '');
}
