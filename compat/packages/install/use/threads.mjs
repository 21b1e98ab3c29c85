// Lets a codec thread compress with each codec, for which it must find its own bundle and the packages.
import assert from 'node:assert/strict'
import { startBroker } from 'odradek'

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd']
const value = 'order 17 is paid\n'.repeat(40_000)
const topics = Object.fromEntries(
  CODECS.map((codec) => [codec, { partitions: 1, config: { 'compression.type': codec } }]),
)

async function threadBatches({ controlsUrl }) {
  const metrics = await (await fetch(`${controlsUrl}/metrics`)).text()
  return Number(/^odradek_codec_thread_batches_total\S* (\d+)/m.exec(metrics)[1])
}

const broker = await startBroker({ topics, controls: 0, config: { 'odradek.codec.threads': 1 } })
for (let tries = 0; (await threadBatches(broker)) === 0; tries++) {
  assert.ok(tries < 500, 'no thread has started')
  await broker.produce('gzip', [{ value }])
}
for (const codec of CODECS.slice(1)) {
  const before = await threadBatches(broker)
  await broker.produce(codec, [{ value }])
  assert.equal(await threadBatches(broker), before + 1, codec)
  assert.ok(String((await broker.messages(codec))[0].value) === value, codec)
}
await broker.stop()
