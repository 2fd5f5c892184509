// The values of --watch.
import { QuorateError } from '../../core/errors.ts';

export interface WatchedService {
  /** As shown in reports: `service/shop/web`. */
  readonly name: string;
  readonly namespace: string;
  readonly service: string;
  /** A number or a name. Default: the first TCP port. */
  readonly port?: string;
}

export interface WatchedUrl {
  /** The URL without its query, which may hold a token. */
  readonly name: string;
  readonly url: string;
}

export type Watch = WatchedService | WatchedUrl;

const LABEL = '[a-z0-9](?:[-a-z0-9]*[a-z0-9])?';
const SERVICE = new RegExp(`^(?:services?|svc)/(${LABEL})/(${LABEL})(?::(${LABEL}))?$`);
const HINT = 'write --watch service/NAMESPACE/NAME, with :PORT if needed, or --watch https://HOST/PATH';

/** Adds one value to the earlier ones. Throws USAGE. */
export function parseWatch(text: string, earlier: readonly Watch[] = []): readonly Watch[] {
  const watch = /^https?:\/\//i.test(text) ? parseUrl(text) : parseService(text);
  const same = earlier.find(({ name }) => name === watch.name);
  if (same === undefined) return [...earlier, watch];
  if (JSON.stringify(same) === JSON.stringify(watch)) return earlier;
  throw new QuorateError('USAGE', `--watch: two URLs differ only in their query: ${watch.name}`, {
    hint: 'watch one of them: reports leave out the query, because it may hold a token',
  });
}

function parseService(text: string): WatchedService {
  const [, namespace, service, port] = SERVICE.exec(text) ?? [];
  if (namespace === undefined || service === undefined)
    throw new QuorateError('USAGE', `--watch: ${JSON.stringify(text)} is neither a Service nor an HTTP URL`, {
      hint: HINT,
    });
  return { name: `service/${namespace}/${service}${port ? `:${port}` : ''}`, namespace, service, port };
}

function parseUrl(text: string): WatchedUrl {
  if (!URL.canParse(text)) throw new QuorateError('USAGE', '--watch: the URL is not valid', { hint: HINT });
  const url = new URL(text);
  const name = `${url.origin}${url.pathname}`;
  if (url.username === '' && url.password === '') return { name, url: url.href };
  throw new QuorateError('USAGE', `--watch: the URL ${name} has credentials, which other users of this host can see`, {
    hint: 'watch a path that needs no credentials, such as a health endpoint',
  });
}
