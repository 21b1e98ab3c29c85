import { resolve } from 'node:path'
import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import type { StoreLocation } from '../../src/base/object-store.ts'
import { loopTurn } from '../../src/base/system/time.ts'
import { resolveConfig } from '../../src/node/config/config.ts'
import { openNodeStore } from '../../src/node/tiered-store.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { MemoryBucket } from '../../src/testing/memory-object-store.ts'
import { createMemorySystem } from '../../src/testing/memory-system.ts'

type Texts = Record<string, string>
const OWN_VARIABLES = Object.fromEntries(
  Object.keys(process.env).flatMap((name) => (/^AWS_/.test(name) ? [[name, '']] : [])),
)
const KEYS = { AWS_ACCESS_KEY_ID: 'hush-id', AWS_SECRET_ACCESS_KEY: 'hush-secret\r\n' }
const at = (address: string) => ({ 'odradek.tiered.storage': address })
const ofClass = (name: string, settings: Texts = {}) => ({
  'remote.log.storage.system.enable': 'true',
  'remote.log.storage.manager.class.name': name,
  ...Object.fromEntries(Object.entries(settings).map(([key, value]) => [`rsm.config.${key}`, value])),
})
const aiven = (backend: string, settings: Texts) =>
  ofClass('io.aiven.kafka.tieredstorage.RemoteStorageManager', {
    'storage.backend.class': `io.aiven.kafka.tieredstorage.storage.${backend}`,
    ...settings,
  })

/** Whatever the configuration names, the store is in memory. */
async function open(flags: Texts, variables: Texts = {}) {
  const config = resolveConfig({ flags, environment: { ...OWN_VARIABLES, ...KEYS, ...variables } })
  const warnings: string[] = []
  let location: StoreLocation | undefined
  const openObjectStore = async (chosen: StoreLocation) => {
    location = chosen
    return new MemoryBucket().open(new ManualTime())
  }
  const store = await openNodeStore(
    config,
    { openObjectStore },
    { ...silentLogger, warn: (text) => warnings.push(text) },
  )
  return { config, store, layout: store.constructor.name, location, warnings }
}

t.test('an address or a class name selects the store and its layout', async (t) => {
  const local = { layout: 'LocalLayout', location: { path: resolve('cold/kafka-tiered-storage') } }
  t.has(await open(at('cold')), local)
  t.has(await open(ofClass('org.apache.kafka.server.log.remote.storage.LocalTieredStorage', { dir: 'cold' })), local)
  t.has(await open(aiven('filesystem.FileSystemStorage', { 'storage.root': 'cold', 'key.prefix': 'a/' })), {
    layout: 'AivenLayout',
    location: { path: resolve('cold/a') },
  })
  for (const [address, variables, url, prefix] of [
    ['s3://logs', {}, 'https://logs.s3.us-east-1.amazonaws.com/', ''],
    ['s3://a.b/x/y', { AWS_REGION: 'eu-west-1' }, 'https://s3.eu-west-1.amazonaws.com/a.b/', 'x/y/'],
    ['s3://logs/x/', { AWS_ENDPOINT_URL: 'http://localhost:9000/ ' }, 'http://localhost:9000/logs/', 'x/'],
  ] as const) {
    const location = { url, prefix, credentials: { secretAccessKey: 'hush-secret' } }
    t.has(await open(at(address), variables), { layout: 'AivenLayout', location })
  }
})

t.test(
  'configured credentials are not mixed with variables, and are not among the settings that are shown',
  async (t) => {
    const credentials = { 'storage.aws.access.key.id': 'hush-1', 'storage.aws.secret.access.key': 'hush-2' }
    const settings = { 'storage.s3.bucket.name': 'logs', 'fetch.chunk.cache.size': '1', ...credentials }
    const { config, location, warnings } = await open(aiven('s3.S3Storage', settings), { AWS_SESSION_TOKEN: 'other' })
    t.strictSame(location?.kind === 's3' && location.credentials, { accessKeyId: 'hush-1', secretAccessKey: 'hush-2' })
    t.same(warnings, ['these settings have no effect here: rsm.config.fetch.chunk.cache.size'])
    t.notMatch(JSON.stringify([config.values, [...config.given], config.warnings]), /hush/)
  },
)

t.test('a wrong address or setting stops the start, and the message has no credential', async (t) => {
  for (const [flags, variables, message] of [
    [at('s3//logs'), {}, /write s3:\/\/bucket\/prefix or a directory/],
    [at('gs://logs'), {}, /write s3:\/\/bucket\/prefix or a directory/],
    [at('s3:/logs'), {}, /write s3:\/\/bucket\/prefix or a directory/],
    [at('s3://localhost:9000/logs'), {}, /not the name of a bucket/],
    [at('s3://logs/a/../b'), {}, /has an empty part/],
    [at('s3://id:hush/hush@logs'), {}, /takes no credentials/],
    [at('s3://logs?secret=hush'), {}, /takes no credentials/],
    [at('s3://logs'), { AWS_SECRET_ACCESS_KEY: '' }, /set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/],
    [at('s3://logs'), { AWS_SESSION_TOKEN: 'hush\nhush' }, /has a blank/],
    [at('s3://logs'), { AWS_ENDPOINT_URL: 'http://id:hush@localhost' }, /URL without credentials/],
    [at('s3://logs/q'), { AWS_ENDPOINT_URL: 'http://localhost:9000/logs' }, /ends with the bucket.*remove \/logs/],
    [{ ...at('data/tier-2'), 'log.dirs': 'other,data' }, {}, /lies in the log directory data/],
    [{ ...ofClass('Local', { dir: 'data' }), 'log.dir': 'data' }, {}, /lies in the log directory data/],
    [{ ...at('s3://logs'), 'rsm.config.chunk.size': 'big' }, {}, /rsm.config.chunk.size=big: expected/],
  ] as const) {
    const error = await open(flags, variables).catch((error) => error)
    t.match(error, { name: 'ConfigError', message })
    t.notMatch(error.message, /hush/)
  }
})

t.test('the configuration of a plugin that cannot be followed starts with a warning, and stores nothing', async (t) => {
  for (const [flags, message] of [
    [ofClass('com.example.Store'), /com.example.Store is not built in/],
    [aiven('gcs.GcsStorage', {}), /GcsStorage is not built in/],
    [aiven('s3.S3Storage', { 'storage.s3.bucket.name': 'logs', 'encryption.enabled': 'true' }), /not supported/],
  ] as const) {
    const { store, location, warnings } = await open(flags)
    t.match(warnings, [message])
    t.equal(location, undefined)
    await t.rejects(store.list({ topic: 'a', topicId: 'b', partition: 0 }), { code: 'refused', message })
  }
})

t.test('a store that refuses the credentials gets a warning at the start, unless the broker stops first', async (t) => {
  const system = createMemorySystem(1)
  const warnings: string[] = []
  const start = () =>
    openNodeStore(resolveConfig({ flags: at('cold') }), system, {
      ...silentLogger,
      warn: (text) => warnings.push(text),
    })
  system.bucket.faults = () => ({ delayMs: 1000 })
  const stopping = await start()
  stopping.close()
  system.bucket.faults = () => ({ failure: 'refused' })
  await start()
  await loopTurn()
  t.same(warnings, ['tiered storage does not work yet: cannot list start-check/: refused'])
})
