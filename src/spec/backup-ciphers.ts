// The two ways to seal backups (ADR 0012), and which one a cluster uses.

export type CipherName = 'age' | 'cms';

export interface CipherFormat {
  /** Opens archives. Its Debian package has the same name. */
  readonly program: string;
  /** Ends the name of an archive. */
  readonly suffix: string;
  /** Begins every public key. */
  readonly recipientPrefix: string;
  /** What messages call such a key. */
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

/** A cluster lists, opens and removes archives of every kind. */
export const ARCHIVE_SUFFIXES: readonly string[] = Object.values(CIPHER_FORMATS).map(({ suffix }) => suffix);

/** For new backups. FIPS 140-3 does not approve the algorithms of age. */
export function cipherNameOf({ fips }: { readonly fips?: boolean | null | undefined }): CipherName {
  return fips ? 'cms' : 'age';
}
