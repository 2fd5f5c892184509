// spec.pki: CAs from the company's PKI.
import * as z from 'zod';
import { fieldDocs, text } from './field.ts';

const filesOf = (name: string) => ({ certFile: `pki/${name}.crt`, keyFile: `pki/${name}.key` });

const caFiles = (name: string, description: string) =>
  fieldDocs(
    z
      .strictObject({
        certFile: fieldDocs(
          text(),
          "PEM file with the CA's certificate and its issuers up to the root, in any order. Relative to cluster.yaml.",
          filesOf(name).certFile,
        ),
        keyFile: fieldDocs(
          text(),
          "PEM file with the CA's unencrypted key. It can be certFile.",
          filesOf(name).keyFile,
        ),
      })
      .optional(),
    `${description} Default: self-signed.`,
    filesOf(name),
  );

export const pki = fieldDocs(
  z
    .strictObject({
      ca: caFiles('cluster-ca', 'The cluster CA. It signs the certificates of API servers, kubelets and users.'),
      etcdCA: caFiles('etcd-ca', 'The CA of etcd members and their clients.'),
      frontProxyCA: caFiles('front-proxy-ca', 'The CA with which API servers identify themselves to aggregated APIs.'),
    })
    .optional(),
  "CAs from your company's PKI, as files on the operator's host. Only the first quorate up and quorate certs rotate-ca " +
    'need the files. See docs/guides/certificates-and-keys.md.',
  { ca: filesOf('cluster-ca') },
  { adopted: { instead: 'the CAs stay yours' }, rke2: { instead: "RKE2's custom CA certificates, in server/tls" } },
);
