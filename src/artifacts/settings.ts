// Environment variables that change how artifacts are obtained.

type Name = 'QUORATE_REQUIRE_SIGNATURES' | 'QUORATE_ALLOW_BUILD';

export function isEnvEnabled(name: Name): boolean {
  return !['', '0', 'false'].includes(process.env[name] ?? '');
}
