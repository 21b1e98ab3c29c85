import { writeFileSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { join } from 'node:path'
import { inspect } from 'node:util'
import t, { type Test } from 'tap'
import type { BucketLocation } from '../../../../src/base/object-store.ts'
import { S3Store } from '../../../../src/base/system/object-stores/s3-store.ts'
import { locationOfUrl } from '../../../../src/tiered/store/bucket-location.ts'
import { temporaryDir } from '../../../temporary-dir.ts'
import { until } from '../../../until.ts'
import { checkContract, listed } from './contract.ts'
import { FakeS3, sendError } from './fake-s3.ts'

const PART_BYTES = 100
const LARGE = Buffer.alloc(250, 'abcdefg')

async function open(t: Test, more: Partial<BucketLocation> = {}) {
  const s3 = await FakeS3.start()
  const location = locationOfUrl('s3://bucket/p', s3.environment)
  const store = new S3Store({ ...location, partBytes: PART_BYTES, retryDelaysMs: [1, 1], ...more })
  t.teardown(() => {
    store.close()
    s3.stop()
  })
  return { s3, store }
}

t.test('a bucket keeps the contract although the first attempt of every request fails', async (t) => {
  const { s3, store } = await open(t)
  const faults: ((response: ServerResponse) => unknown)[] = [
    (response) => sendError(response, 503, 'SlowDown'),
    (response) => sendError(response, 400, 'RequestTimeout'),
    (response) => response.writeHead(429).end(),
    (response) => response.destroy(),
  ]
  const failed = new Set<string>()
  let count = 0
  s3.objects.set('p-other/key', LARGE)
  s3.intercept = ({ method, key, query }, response) => {
    const name = `${method} ${key}?${query}`
    if (failed.delete(name)) return false
    failed.add(name)
    return method === 'POST' ? sendError(response, 200, 'InternalError') : faults[count++ % faults.length]!(response)
  }
  await checkContract(store, PART_BYTES)
  t.same([[...s3.objects.keys()], s3.uploads.size], [['p-other/key'], 0])
})

t.test(
  'each answer gets its kind of failure, only passing ones are retried, and none shows a credential',
  async (t) => {
    const { s3, store } = await open(t)
    for (const [status, name, code, attempts, message] of [
      [403, 'SignatureDoesNotMatch', 'refused', 1, /^cannot read s3:\/\/bucket\/p\/a at 127.*check the access key/],
      [404, 'NoSuchBucket', 'refused', 1, /create the bucket/],
      [404, '', 'unavailable', 3, /status 404 \(request id 7f\)$/],
      [307, 'TemporaryRedirect', 'unavailable', 3, /TemporaryRedirect, request id 7f/],
      [403, 'RequestTimeTooSkewed', 'unavailable', 3, /clock/],
      [403, 'AccessDenied', 'refused', 1, /: no kms:Decrypt for .*\[hidden\]/],
      [301, 'PermanentRedirect', 'refused', 1, /region eu-west-1/],
      [400, 'ExpiredToken', 'unavailable', 3, /new session token/],
      [400, 'KMS.ThrottlingException', 'unavailable', 3, /Throttling/],
      [507, 'XMinioStorageFull', 'full', 1, /StorageFull/],
      [500, 'InternalError', 'unavailable', 3, /InternalError/],
    ] as const) {
      let seen = 0
      s3.intercept = ({ headers }, response) => {
        seen++
        response.setHeader('x-amz-request-id', '7f')
        response.setHeader('x-amz-bucket-region', status === 301 ? 'eu-west-1' : 'us-east-1')
        return sendError(response, status, name, `<Message>no kms:Decrypt for ${headers.authorization}</Message>`)
      }
      const error = await store.get('a', 1).catch((error) => error)
      t.match([error.code, error.message, seen], [code, message, attempts])
      t.notMatch(inspect(error, { depth: 9 }), /hush/)
    }
  },
)

t.test('a web server that answers everything with 200 is not taken for a store', async (t) => {
  const { s3, store } = await open(t)
  s3.intercept = (_, response) => response.end('<html>Welcome</html>')
  for (const use of [() => store.put('a', []), () => listed(store), () => store.read('a', 2, Buffer.alloc(20))])
    await t.rejects<unknown>(use(), { code: 'refused' })
})

t.test('a range that is cut short, and a list that never ends, are errors', async (t) => {
  const { s3, store } = await open(t)
  s3.intercept = (_, response) => response.writeHead(206, { 'content-range': 'bytes 0-9/20' }).end('half')
  await t.rejects(store.read('a', 0, Buffer.alloc(10)), { code: 'unavailable', message: /after 4 of 10/ })
  const page = '<IsTruncated>true</IsTruncated><NextContinuationToken>same</NextContinuationToken>'
  s3.intercept = (_, response) => response.end(`<ListBucketResult>${page}</ListBucketResult>`)
  await t.rejects(listed(store), /next page/)
})

t.test('a server that falls silent, before or in its answer, times out', async (t) => {
  const { s3, store } = await open(t, { timeoutMs: 20 })
  for (const begins of [false, true]) {
    s3.intercept = (_, response) => !begins || response.writeHead(200, { 'content-length': 10 }).write('half')
    await t.rejects(store.read('a', 0, Buffer.alloc(10)), { code: 'unavailable', message: /answer within/ })
  }
})

t.test("the parts of a failed upload are removed at once, or else with its key, and never another key's", async (t) => {
  const { s3, store } = await open(t)
  s3.intercept = ({ query }, response) => query.get('partNumber') === '2' && sendError(response, 507, 'Full')
  await t.rejects(store.put('a', [LARGE]), { code: 'full' })
  t.equal(s3.uploads.size, 0)
  s3.intercept = ({ query }, response) => query.has('uploadId') && response.destroy()
  for (const key of ['a', 'ab']) await t.rejects(store.put(key, [LARGE]), { code: 'unavailable' })
  s3.intercept = undefined
  await store.delete('a')
  t.same([...s3.uploads.values()], [{ key: 'p/ab', parts: [] }])
  await store.put('ab', [LARGE])
  t.equal(s3.uploads.size, 0, 'a repeated upload aborts the earlier one')
})

t.test('an object is deleted on a server that cannot list uploads, but not while that list fails', async (t) => {
  const { s3, store } = await open(t)
  await store.put('a', [Buffer.from('x')])
  s3.intercept = ({ query }, response) => query.has('uploads') && sendError(response, 502, '')
  await t.rejects(store.delete('a'), { code: 'unavailable' })
  s3.intercept = ({ query }, response) => query.has('uploads') && sendError(response, 404, '')
  await store.delete('a')
  t.equal(s3.objects.size, 0)
})

t.test('an upload in parts begins whatever the server calls the root of its answer', async (t) => {
  const { s3, store } = await open(t)
  s3.intercept = ({ method, key, query }, response) => {
    if (method !== 'POST' || !query.has('uploads')) return false
    s3.uploads.set('1', { key, parts: [] })
    return response.end('<InitiateMultipartUpload><UploadId>1</UploadId></InitiateMultipartUpload>')
  }
  await store.put('a', [LARGE])
  t.same(s3.objects.get('p/a'), LARGE)
})

t.test('credentials in a file are renewed while the store is open', async (t) => {
  const file = join(temporaryDir(), 'credentials')
  const { credentials } = locationOfUrl('s3://bucket', { AWS_SHARED_CREDENTIALS_FILE: file, AWS_PROFILE: 'ours' })
  const { s3, store } = await open(t, { credentials })
  s3.intercept = ({ headers }, response) => response.end(/Credential=(\w+)/.exec(headers.authorization!)![1])
  const keyInUse = () => store.get('a', 100).then(String)
  await t.rejects(keyInUse(), { code: 'unavailable', message: /ENOENT/ })
  const profile = (name: string) => `[${name}]\r\naws_access_key_id = ${name}\r\naws_secret_access_key=a=\r\n`
  writeFileSync(file, profile('ours') + profile('default'))
  t.equal(await keyInUse(), 'ours')
  writeFileSync(file, 'rsm.config.aws.access.key.id=renewed\nrsm.config.aws.secret.access.key=b')
  t.equal(await keyInUse(), 'renewed')
  writeFileSync(file, `\ufeff${profile('ours')}`, 'utf16le')
  t.equal(await keyInUse(), 'ours', 'as PowerShell saves it')
  writeFileSync(file, Buffer.concat([Buffer.from(`\ufeff${profile('ours')}`), Buffer.from('\n# für\n\0', 'latin1')]))
  t.equal(await keyInUse(), 'ours', 'with stray bytes in other lines')
})

t.test(
  'uploads to a server that hangs take no more content than their buffers hold, and close ends them',
  async (t) => {
    const chunk = Buffer.alloc(2 ** 20)
    const { s3, store } = await open(t, { partBytes: 8 * chunk.length, timeoutMs: 600_000 })
    let [taken, hanging] = [0, 0]
    function* endless() {
      for (; ; taken++) yield chunk
    }
    s3.intercept = ({ method }) => method === 'PUT' && ++hanging
    const uploads = [...'abcdef'].map((key) => t.rejects(store.put(key, endless()), /closed/))
    await until(() => hanging === 4)
    t.equal(taken, 32)
    store.close()
    await Promise.all(uploads)
  },
)
