// The two ciphers that encrypt backups (ADR 0012), and which cipher a cluster uses.

export type CipherName = 'age' | 'cms';

export interface CipherFormat {
  /** The program that decrypts backups. Its Debian package has the same name. */
  readonly program: string;
  /** File name suffix of a backup. */
  readonly suffix: string;
  /** Prefix of every public key. */
  readonly recipientPrefix: string;
  /** Name of such a key in messages. */
  readonly recipientTitle: string;
}

export const CIPHER_FORMATS: Readonly<Record<CipherName, CipherFormat>> = {
  age: { program: 'age', suffix: '.tar.age', recipientPrefix: 'age1', recipientTitle: 'an age recipient (age1…)' },
  cms: {
    program: 'openssl',
    suffix: '.cms.tar',
    recipientPrefix: 'MHYw',
    recipientTitle: 'a public P-384 key in base64 (MHYw…)',
  },
};

/** A cluster lists, decrypts and deletes backups of every cipher. */
export const ARCHIVE_SUFFIXES: readonly string[] = Object.values(CIPHER_FORMATS).map(({ suffix }) => suffix);

/** The cipher for new backups. FIPS 140-3 does not approve the algorithms of age. */
export function cipherNameOf({ fips }: { readonly fips?: boolean | null | undefined }): CipherName {
  return fips ? 'cms' : 'age';
}
