import { once } from 'node:events'
import { type ClientRequest, request as httpRequest } from 'node:http'
import t, { type Test } from 'tap'
import { httpUrl } from '../../src/http/address.ts'
import { longJsonReply, PagedList } from '../../src/http/long-reply.ts'
import { type Route, statusOf, textReply } from '../../src/http/routes.ts'
import { openHttpServer } from '../../src/http/server.ts'

const MIB = 1024 * 1024

async function serve(t: Test, run: Route['run']): Promise<string> {
  const failure = (error: Error) => textReply(error.message, statusOf(error, 500))
  const tables = [{ routes: [{ method: 'POST', path: '/', run } as const], failure }]
  const server = await openHttpServer({ at: { host: '127.0.0.1', port: 0 }, key: 'key', tables })
  t.teardown(server.close)
  return httpUrl(server.address)
}

const echo: Route['run'] = async (request) => longJsonReply(await request.json(32 * MIB))

async function post(url: string, body: string | Buffer): Promise<string> {
  const response = await fetch(url, { method: 'POST', body })
  return `${response.status} ${await response.text()}`.trim()
}

const listOf = (count: number, item: string): string => `[${Array(count).fill(item).join()}]`

t.test(
  'incremental parsing of a request body and incremental serializing of a reply give the same JSON as a single pass',
  async (t) => {
    const url = await serve(t, echo)
    const items = Array.from(
      { length: 5000 },
      (_, index) => [{ 'a"],': `\\"{[,€${index}`, b: [[], {}] }, null][index % 2],
    )
    const json = { short: [1], 'x\\"': items, text: `a${'😀'.repeat(70_000)}`, nested: { items }, again: items }
    const text = JSON.stringify(json, null, 1)
    for (const body of [text, `\ufeff${text}`, Buffer.from(`\ufeff${text}`, 'utf16le')])
      t.equal(JSON.stringify(JSON.parse((await post(url, body)).slice(4))), JSON.stringify(json))
  },
)

t.test('a paged list is read only as far as its reply, and a failure never looks like its end', async (t) => {
  let pages = 0
  const failingAfter = (count: number) =>
    new PagedList(async function* () {
      for (pages = 0; pages < count; pages++) yield ['a'.repeat(100_000)]
      throw new Error('the topic is gone')
    })
  await t.rejects(longJsonReply(failingAfter(1)), /the topic is gone/)
  await longJsonReply(failingAfter(1000))
  t.ok(pages < 20)
  await t.rejects(post(await serve(t, () => longJsonReply(failingAfter(20))), '{}'), /terminated/)
})

t.test('a request body is refused if it has a JSON syntax error after a very long array element', async (t) => {
  const url = await serve(t, echo)
  const item = `"${'a'.repeat(70_000)}"`
  for (const list of [`[${item},]`, `[${item},,1]`, `[${item},1}`, `[${item},1`, `[${item},x]`, `[${item},1],"a":2`])
    t.match(await post(url, `{"a":${list}}`), /^400 the body must be a JSON object/, list.slice(70_000))
})

t.test('a request body with too many JSON values is refused before it is parsed', async (t) => {
  const url = await serve(t, echo)
  t.equal(await post(url, `{"a":${listOf(1_000_000, '1')}}`), '413 a request has at most 1000000 JSON values')
  const many = listOf(100_001, '1')
  for (const body of [
    `{"a":{"b":${many}}}`,
    `{"a":[${many}]}`,
    `{"a":[${many},1]}`,
    `{"a":["${'a'.repeat(70_000)}",${many}]}`,
  ])
    t.match(await post(url, body), /^413 a request has at most 100000 JSON values outside of its lists/)
  t.match(await post(url, `{"a":${many}}`), /^200 /)
})

t.test(
  'all HTTP servers share one memory budget for request bodies, and small bodies are still accepted when it is used up',
  async (t) => {
    const holder = new EventTarget()
    const holding = await serve(t, async (request) => {
      await request.json(32 * MIB)
      holder.dispatchEvent(new Event('held'))
      await once(holder, 'release')
      return textReply('done')
    })
    const other = await serve(t, async (request) => textReply(Object.keys(await request.json(32 * MIB)).join()))
    const bodies = {
      '50331648 bytes': `{"a":1${' '.repeat(25 * MIB)}}`,
      '1000000 JSON values': `{"a":${listOf(600_000, '1')}}`,
    }
    for (const [limit, body] of Object.entries(bodies)) {
      const first: ClientRequest = httpRequest(holding, { method: 'POST' }).on('error', () => {})
      first.end(body)
      await once(holder, 'held')
      first.destroy()
      t.match(await post(other, body), `429 the bodies of all unanswered requests have at most ${limit} together`)
      t.equal(await post(other, '{"small":1}'), '200 small')
      holder.dispatchEvent(new Event('release'))
      t.equal(await post(other, body), '200 a')
    }
  },
)
