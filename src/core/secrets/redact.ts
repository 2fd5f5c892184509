const MASK = '[redacted]';
/** Shorter values would mask ordinary words. */
const MIN_SECRET_LENGTH = 6;
const PEM_PRIVATE_KEY = /-----BEGIN ([A-Z ]*)PRIVATE KEY-----[\s\S]*?-----END \1PRIVATE KEY-----/g;
const AGE_KEY = /AGE-SECRET-KEY-[A-Z0-9-]{20,}/g;
/** kubernetes.io, "Authenticating with Bootstrap Tokens". */
const BOOTSTRAP_TOKEN = /\b[a-z0-9]{6}\.[a-z0-9]{16}\b/g;
const BEARER = /\b(bearer\s+)[A-Za-z0-9._~+/=-]{8,}/gi;

/** Masks known secrets, private keys and tokens in texts: a safety net, as secrets travel by stdin or file. */
export class Redactor {
  #secrets: string[] = [];

  /** Ignores values with fewer than six characters. */
  add(secret: string): void {
    if (secret.length < MIN_SECRET_LENGTH || this.#secrets.includes(secret)) return;
    this.#secrets.push(secret);
    // A long secret may contain a short one.
    this.#secrets.sort((a, b) => b.length - a.length);
  }

  redact(text: string): string {
    let clean = text
      .replace(PEM_PRIVATE_KEY, MASK)
      .replace(AGE_KEY, MASK)
      .replace(BOOTSTRAP_TOKEN, MASK)
      .replace(BEARER, (_match, scheme: string) => scheme + MASK);
    for (const secret of this.#secrets) clean = clean.replaceAll(secret, MASK);
    return clean;
  }
}

/** Masks passwords in URLs. The text keeps its length, so that marks below a line still fit. */
export function hidePasswords(text: string): string {
  return text.replace(
    /(\/\/[^\s/:@]*:)([^\s/]+)(?=@)/g,
    (_match, head: string, password: string) => head + '*'.repeat(password.length),
  );
}
