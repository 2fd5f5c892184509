// A company's PKI, made with `openssl` as its team would.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Ca } from '../../../src/pki/certificate.ts';
import { chainFileOf, chainOf } from '../../../src/pki/chain.ts';
import type { CaFiles } from '../../../src/spec/types.ts';

export const CA_EXTENSIONS = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign,cRLSign'];

export interface IssueOptions {
  /** Default: self-signed. */
  readonly by?: string;
  /** Default: /O=Example/CN=NAME. */
  readonly subject?: string;
  readonly days?: number;
  /** Arguments of `openssl genpkey`. Default: ECDSA P-256. */
  readonly key?: string;
  /** Takes the key of this certificate. */
  readonly keyOf?: string;
  /** Lines of an extensions file. Default: those of a CA. */
  readonly extensions?: readonly string[];
  /** More arguments of `openssl req`. */
  readonly request?: string;
  /** More arguments of `openssl x509`. */
  readonly signing?: string;
}

/** NAME.crt, NAME.key and NAME.chain, which goes up to the root, in a directory of its own. */
export class CompanyPki {
  readonly directory = mkdtempSync(join(tmpdir(), 'quorate-company-'));

  issue(name: string, options: IssueOptions = {}): CaFiles {
    const { by, keyOf, subject = `/O=Example/CN=${name}`, days = by ? 1825 : 3650, signing = '' } = options;
    const { key = '-algorithm EC -pkeyopt ec_paramgen_curve:P-256', extensions = CA_EXTENSIONS } = options;
    this.write(`${name}.ext`, extensions.join('\n'));
    const signer = by ? `-CA ${by}.crt -CAkey ${by}.key` : `-signkey ${name}.key`;
    this.run(`${keyOf ? `cp ${keyOf}.key ${name}.key` : `openssl genpkey ${key} -out ${name}.key`}
      openssl req -new -key ${name}.key -subj '${subject}' ${options.request ?? ''} -out ${name}.csr
      openssl x509 -req -in ${name}.csr ${signer} -days ${days} -extfile ${name}.ext ${signing} -out ${name}.crt
      cat ${name}.crt ${by ? `${by}.chain` : ''} > ${name}.chain`);
    return this.filesOf(name);
  }

  /** A client certificate in system:masters. */
  issueAdmin(name: string, by: string): CaFiles {
    const extensions = ['basicConstraints=CA:FALSE', 'extendedKeyUsage=clientAuth'];
    return this.issue(name, { by, subject: `/O=system:masters/CN=${name}`, days: 30, extensions });
  }

  filesOf(name: string): CaFiles {
    return { certFile: this.path(`${name}.chain`), keyFile: this.path(`${name}.key`) };
  }

  /** As machines hold it, without any check. */
  ca(name: string): Ca {
    const [certificate, privateKey] = [this.read(`${name}.crt`), this.read(`${name}.key`)];
    return { certificate, privateKey, chain: chainFileOf(chainOf(certificate, this.read(`${name}.chain`))) };
  }

  /** A shell script in the directory. Returns what it printed. */
  run(script: string, input = ''): string {
    return execFileSync('sh', ['-ec', script], { cwd: this.directory, encoding: 'utf8', stdio: 'pipe', input });
  }

  path(file: string): string {
    return join(this.directory, file);
  }

  read(file: string): string {
    return readFileSync(this.path(file), 'utf8');
  }

  write(file: string, content: string | Uint8Array): string {
    writeFileSync(this.path(file), content, { mode: 0o600 });
    return this.path(file);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
