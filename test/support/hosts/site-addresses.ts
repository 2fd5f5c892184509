// Where a site's hosts are. A file remembers their moves, so that a later run finds a kept site.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

interface Places {
  /** The first three bytes of the subnet. */
  readonly prefix: string;
  /** The last byte of each host that has another one, by its original last byte. */
  readonly hosts: Readonly<Record<number, number>>;
}

export class SiteAddresses {
  /** The prefix that the site was built with, and the one that it can move to. */
  readonly prefixes: readonly [string, string];
  readonly #path: string | undefined;
  #places: Places;

  constructor(home: string, directory: string | undefined) {
    this.prefixes = [home, home.replace(/\d+$/, (byte) => String(Number(byte) + 100))];
    this.#path = directory && `${directory}/addresses.json`;
    this.#places =
      this.#path && existsSync(this.#path) ? JSON.parse(readFileSync(this.#path, 'utf8')) : { prefix: home, hosts: {} };
  }

  /** `host`: the last byte of its original address. */
  of(host: number): string {
    return `${this.#places.prefix}.${this.#places.hosts[host] ?? host}`;
  }

  /** Replaces the original addresses in a text with the current ones. */
  translate(text: string): string {
    return text.replace(/\b(\d+\.\d+\.\d+)\.(\d+)\b/g, (address, prefix, host) =>
      prefix === this.prefixes[0] ? this.of(Number(host)) : address,
    );
  }

  /** A second call moves back. `file` gets the new addresses. */
  moveSubnet(file: string): void {
    const from = this.#places.prefix;
    const prefix = this.prefixes[from === this.prefixes[0] ? 1 : 0];
    this.#save({ ...this.#places, prefix });
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(`${from}.`, `${prefix}.`));
  }

  /** The same for one host, within its subnet. */
  moveHost(file: string, host: number): void {
    const from = this.of(host);
    const { prefix, hosts } = this.#places;
    this.#save({ prefix, hosts: { ...hosts, [host]: (hosts[host] ?? host) === host ? host + 50 : host } });
    const text = readFileSync(file, 'utf8').replace(/[\d.]+/g, (word) => (word === from ? this.of(host) : word));
    writeFileSync(file, text);
  }

  #save(places: Places): void {
    if (this.#path === undefined) throw new Error('only the hosts of a site can move');
    this.#places = places;
    writeFileSync(this.#path, JSON.stringify(places));
  }
}
