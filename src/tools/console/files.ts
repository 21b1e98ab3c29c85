// Serves the static files of the web page, which scripts/bundle-page.js builds.
import { existsSync, readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import type { Route } from '../../http/routes.ts'
import { ConfigError } from '../../node/config/config.ts'

/** The location of the console's static files, relative to this module when it is bundled and when it is not. */
const FOLDERS = ['console/', '../../../dist/program/console/']

const TYPES = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
}

/**
 * The Content-Security-Policy: the page loads only its own files, never parses strings as HTML, and cannot be framed.
 */
const POLICY = [
  "default-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ')

const HEADERS = { 'content-security-policy': POLICY, 'cache-control': 'no-cache', vary: 'accept-encoding' }

/**
 * Returns an HTTP route for each file of the web page. The files are read up front, since an upgrade may replace them
 * while the node runs.
 *
 * @throws ConfigError if the web page has not been built
 */
export function fileRoutes(): Route[] {
  const folder = FOLDERS.map((path) => new URL(path, import.meta.url)).find((url) =>
    existsSync(new URL('page.js.gz', url)),
  )
  if (folder === undefined) throw new ConfigError('The page of the console is not built: run npm run build.')
  return Object.entries(TYPES).map(([name, type]) => {
    const compressed = readFileSync(new URL(`${name}.gz`, folder))
    return {
      method: 'GET',
      path: name === 'index.html' ? '/' : `/${name}`,
      run: ({ headers }) =>
        /\bgzip\b/.test(String(headers['accept-encoding']))
          ? { type, headers: { ...HEADERS, 'content-encoding': 'gzip' }, body: compressed }
          : { type, headers: HEADERS, body: gunzipSync(compressed) },
    }
  })
}
