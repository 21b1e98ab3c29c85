import { once } from 'node:events'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import { httpUrl } from '../../src/http/address.ts'
import { basicLogin, localHost, sameOrigin } from '../../src/http/guards.ts'
import { type Guard, jsonReply, type Route, statusOf, textReply } from '../../src/http/routes.ts'
import { openHttpServer } from '../../src/http/server.ts'

const HELLO: Route = { method: 'GET', path: '/', run: () => textReply('hello') }

async function serve(t: Test, routes: Route[], guard?: Guard): Promise<string> {
  const failure = (error: Error) => textReply(error.message, statusOf(error, 500))
  const tables = [{ routes, failure, ...(guard && { guard }) }]
  const server = await openHttpServer({ at: { host: '127.0.0.1', port: 0 }, key: 'key', tables })
  t.teardown(server.close)
  return httpUrl(server.address)
}

/**
 * Sends an HTTP request. Unlike `fetch`, this function lets the caller set headers that are normally reserved for the
 * browser.
 */
async function ask(url: string, headers: Record<string, string> = {}, method = 'GET', body?: string) {
  const [response] = (await once(httpRequest(url, { method, headers }).end(body), 'response')) as [IncomingMessage]
  return `${response.statusCode} ${await text(response)}`.trim()
}

t.test('if the port is in use, the error names the program that uses it, and says what to do', async (t) => {
  const port = Number(new URL(await serve(t, [])).port)
  const holder = process.platform === 'linux' ? `.* \\(pid ${process.pid}\\)` : 'another program'
  await t.rejects(openHttpServer({ at: { host: '127.0.0.1', port }, key: 'key', tables: [] }), {
    code: 'EADDRINUSE',
    message: new RegExp(`^key .*port ${port} on 127.0.0.1 is in use by ${holder}. Stop it, or choose another port`),
  })
})

t.test('a request is routed by its path and method', async (t) => {
  const echo: Route['run'] = ({ query }, path) => jsonReply({ ...path, ...Object.fromEntries(query) })
  const url = await serve(t, [
    { method: 'GET', path: '/a.b/{name}', run: echo },
    { method: 'GET', path: '/files/{rest*}', run: echo },
  ])
  t.equal(await ask(`${url}/a.b/x%2Fy?q=1?2`), '200 {"name":"x/y","q":"1?2"}')
  t.equal(await ask(`${url}/files/a/b`), '200 {"rest":"a/b"}')
  t.equal(await ask(`${url}/files/`, {}, 'HEAD'), '200')
  t.equal(await ask(`${url}/axb/x`), '404 Not found.')
  t.equal(await ask(`${url}/a.b/x`, {}, 'PUT'), '405 /a.b/x supports GET')
  t.match(await ask(`${url}/a.b/%`), '400 URI malformed')
})

t.test('a request with a body that is too large gets an error that names the limit', async (t) => {
  const url = await serve(t, [{ method: 'POST', path: '/', run: async (it) => jsonReply(await it.json(100)) }])
  t.equal(await ask(url, {}, 'POST', '\ufeff{"a":1}\r\n'), '200 {"a":1}')
  const response = await fetch(url, { method: 'POST', body: ' '.repeat(10_000_000) })
  t.equal(`${response.status} ${await response.text()}`, '413 a request has at most 100 bytes\n')
})

t.test('a streamed response ends when its client disconnects', async (t) => {
  const ended = new AbortController()
  async function* endless() {
    try {
      for (;;) yield 'x'.repeat(65_536)
    } finally {
      ended.abort()
    }
  }
  const url = await serve(t, [{ method: 'GET', path: '/', run: () => ({ type: 'text/plain', body: endless() }) }])
  const [response] = (await once(httpRequest(url).end(), 'response')) as [IncomingMessage]
  t.equal(response.statusCode, 200)
  response.destroy()
  await once(ended.signal, 'abort')
})

t.test(
  'cross-site requests from scripts are refused, but a link on another site can open a page of the server',
  async (t) => {
    const url = await serve(t, [HELLO], sameOrigin)
    t.equal(await ask(url), '200 hello')
    t.equal(await ask(url, { origin: url }), '200 hello')
    t.equal(await ask(url, { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }), '200 hello')
    for (const headers of [{ origin: 'http://localhost:1' }, { origin: 'null' }, { 'sec-fetch-site': 'same-site' }])
      t.match(await ask(url, headers), /^403 /, JSON.stringify(headers))
  },
)

t.test('a server that listens on a loopback address refuses requests whose Host header is not local', async (t) => {
  const url = await serve(t, [HELLO], localHost('use localhost'))
  t.equal(await ask(url, { host: '[::1]:80' }), '200 hello')
  t.equal(await ask(url, { host: 'localhost.example:80' }), '403 use localhost')
})

t.test('a route that needs a login asks for credentials and checks them', async (t) => {
  const guard = basicLogin('test', ({ user, password }) => user === 'ann' && password === 'a:ü')
  const url = await serve(t, [HELLO], guard)
  const as = (login: string) => ask(url, { authorization: `Basic ${Buffer.from(login).toString('base64')}` })
  t.match((await fetch(url)).headers.get('www-authenticate'), 'Basic realm="test"')
  t.equal(await as('ann:a:ü'), '200 hello')
  t.equal(await as('ann:a'), '401 the user or the password is wrong')
  t.equal(await as('ann'), '401 this needs a user and a password')
})
