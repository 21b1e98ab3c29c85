// Members on the clients for Node, on kcat and on `odradek consume`; see clients.js.
import { spawn } from 'node:child_process'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

const { Consumer } = createRequire(new URL('../../clients/platformatic/', import.meta.url))('@platformatic/kafka')

const LONG_MS = 300_000
/** kafkajs allows 1 s for a connection, which a busy machine can exceed several times in a row. */
const RETRIES = 20

async function kafkajs({ protocol: version, bootstrap, name, mode, say, handle }) {
  const { Kafka, logLevel } = createRequire(new URL(version ? '../../lib/old-clients/' : './', import.meta.url))(
    'kafkajs',
  )
  const retry = { retries: RETRIES }
  const consumer = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING, retry }).consumer({
    groupId: name,
    ...(mode === 'watches' && { metadataMaxAge: 2000 }),
  })
  consumer.on(consumer.events.CRASH, ({ payload }) => say('error', payload.error.message))
  await consumer.connect()
  await consumer.subscribe({ topic: name, fromBeginning: true })
  await consumer.run({
    autoCommit: mode !== 'commits' && mode !== 'holds',
    async eachMessage({ partition, message }) {
      await handle(message.value)
      if (mode === 'commits')
        await consumer.commitOffsets([{ topic: name, partition, offset: `${Number(message.offset) + 1}` }])
    },
  })
}

async function platformatic({ protocol, bootstrap, name, mode, say, handle }) {
  const consumer = new Consumer({
    clientId: 'member',
    bootstrapBrokers: [bootstrap],
    groupId: name,
    // Version 1 never retries a connection that has timed out, by default after 5 s.
    connectTimeout: LONG_MS,
    ...(mode === 'once' && { requestTimeout: 2 * LONG_MS }),
    ...(mode === 'idle' && { connectionsMaxIdle: 5000, heartbeatInterval: 10_000 }),
    // At its default of 60 s, the client gives up a join before the session of a dead member has ended.
    ...(protocol === 'consumer' ? { groupProtocol: protocol } : { sessionTimeout: 25_000 }),
  })
  consumer.on('error', (error) => say('error', error.message))
  const start = { topics: [name], mode: 'committed', fallbackMode: 'earliest' }
  const stream = await consumer.consume(
    mode === 'once'
      ? { ...start, maxFetches: 1, maxWaitTime: LONG_MS, timeout: 2 * LONG_MS }
      : { ...start, autocommit: mode !== 'commits' && mode !== 'holds' },
  )
  if (mode === 'once') say('waits')
  for await (const message of stream) {
    await handle(message.value)
    if (mode === 'commits') await message.commit()
  }
  say('done')
}

async function kcat({ bootstrap, name, mode, say }) {
  const config = ['auto.offset.reset=earliest']
  if (mode === 'watches') config.push('topic.metadata.refresh.interval.ms=2000')
  relay(spawn('kcat', ['-b', bootstrap, '-qu', ...config.flatMap((one) => ['-X', one]), '-G', name, name]), say)
}

async function odradek({ bootstrap, name, say }) {
  const program = fileURLToPath(new URL('../../../bin/odradek.js', import.meta.url))
  relay(spawn(process.execPath, [program, 'consume', name, '-b', bootstrap, '-G', name, '--from-beginning']), say)
}

function relay(child, say) {
  createInterface(child.stdout).on('line', (line) => say('read', line))
  createInterface(child.stderr).on('line', (line) => line.startsWith('% ERROR') && say('error', line))
  child.on('exit', (code) => code !== null && say('error', `exited with ${code}`))
  process.on('exit', () => child.kill('SIGKILL'))
}

for await (const line of createInterface(process.stdin)) {
  const [id, client, bootstrap, name, mode] = line.split(' ')
  const [library, protocol] = client.split('/')
  const say = (event, text = '') => console.log(id, event, text)
  const handle = async (value) => {
    say('read', String(value))
    if (mode === 'slow') await sleep(5000)
  }
  const run = { kafkajs, platformatic, 'platformatic-2': platformatic, kcat, odradek }[library]
  run({ protocol, bootstrap, name, mode, say, handle }).catch((error) => say('error', error.type ?? error.message))
}
process.exit()
