/**
 * What servers accept with TLS 1.2, by Go's names. HTTP/2 needs one with AES_128_GCM, and FIPS 140 allows all four.
 * TLS 1.3 has suites of its own, which cannot be chosen.
 */
export const CIPHER_SUITES: readonly string[] = [
  'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
];

/** The suites as a flag value. */
export const CIPHER_FLAG: string = CIPHER_SUITES.join(',');
