// Who may send requests, and what browsers may do with the answers.
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { isIP } from 'node:net';
import type { MiddlewareHandler } from 'hono';
import { getCookie, setCookie } from 'hono/cookie';

/** The printed address has the token. The browser exchanges it for the session cookie. */
export interface AccessKeys {
  readonly token: string;
  readonly session: string;
}

export function makeKeys(): AccessKeys {
  const secret = () => randomBytes(32).toString('base64url');
  return { token: secret(), session: secret() };
}

/** Constant-time comparison. */
export function constantTimeEqual(given: string, expected: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(given), digest(expected));
}

/** Browsers send cookies to every port of a host, so two dashboards need two names. */
const cookieName = (instance: string) => `quorate-${instance}`;

/**
 * Refuses other host names, which prevents DNS rebinding. Any port is accepted, because an SSH tunnel may use another
 * one.
 */
export const requireKnownHost: MiddlewareHandler = async (c, next) => {
  const name = hostName(c.req.header('host') ?? '');
  if (name === 'localhost' || isIP(name) !== 0) return next();
  return c.text('Unknown host name. Use the address that quorate dashboard printed.\n', 421);
};

/** `[::1]:8088` → `::1` */
function hostName(host: string): string {
  return host
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase();
}

/** Needs the session cookie, or the token in the address of the page, which it exchanges for the cookie. */
export function requireSession({ token, session }: AccessKeys, instance: string): MiddlewareHandler {
  return async (c, next) => {
    const given = c.req.query('token');
    if (c.req.method === 'GET' && c.req.path === '/' && given !== undefined && constantTimeEqual(given, token)) {
      setCookie(c, cookieName(instance), session, { httpOnly: true, sameSite: 'Strict', path: '/' });
      return c.redirect('/', 303);
    }
    if (constantTimeEqual(getCookie(c, cookieName(instance)) ?? '', session)) return next();
    // After a link on another site, browsers withhold a strict cookie once. Our own page then reloads.
    if (c.req.path === '/' && c.req.header('sec-fetch-site') === 'cross-site')
      return c.html('<!doctype html><title>quorate</title><p>One moment.', 200, { refresh: '0; url=/' });
    return c.text('Not signed in. Open the address that quorate dashboard printed, with its token.\n', 401);
  };
}

/** Requests that change something have to come from our own page. */
export const requireSameOrigin: MiddlewareHandler = async (c, next) => {
  if (c.req.method === 'GET' || c.req.method === 'HEAD') return next();
  const site = c.req.header('sec-fetch-site');
  const isOurs =
    c.req.header('origin') === `http://${c.req.header('host')}` && (site ?? 'same-origin') === 'same-origin';
  if (isOurs && c.req.header('content-type')?.startsWith('application/json')) return next();
  return c.text('Cross-origin requests are not allowed.\n', 403);
};

/** Only our own files, no inline script or style, no frames. */
const PAGE_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "form-action 'none'",
  "base-uri 'none'",
  "frame-ancestors 'none'",
].join('; ');

/** A report contains its own script and styles. The sandbox lets them run, but not connect to anything. */
export const REPORT_CSP = [
  'sandbox allow-scripts',
  "default-src 'none'",
  "script-src 'unsafe-inline'",
  "style-src 'unsafe-inline'",
  'img-src data:',
  "frame-ancestors 'none'",
].join('; ');

/** Default security headers; routes can override them. */
export const secureHeaders: MiddlewareHandler = async (c, next) => {
  await next();
  const defaults = {
    'content-security-policy': PAGE_POLICY,
    'x-content-type-options': 'nosniff',
    'x-frame-options': 'DENY',
    'referrer-policy': 'no-referrer',
    'cross-origin-opener-policy': 'same-origin',
    'cross-origin-resource-policy': 'same-origin',
    'cache-control': 'no-store',
  };
  for (const [name, value] of Object.entries(defaults)) if (!c.res.headers.has(name)) c.res.headers.set(name, value);
};
