// The verdicts come from the broker's log, not from a clock. The seconds are printed as notes.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LIBRARIES, OLD_VERSIONS, READERS } from '../../../bench/waits/readers.ts'
import { withStage } from '../../../bench/waits/stage.ts'
import { run as odradek, Program } from '../../../test/node/broker-process.ts'
import { freePorts } from '../../comparisons/apache/node.js'
import { SlowProxy } from '../../comparisons/profiles/proxy.js'
import { run, scenario } from '../../lib/runner.js'

const dataDir = mkdtempSync(join(tmpdir(), 'odradek-waits-'))
process.once('exit', () => rmSync(dataDir, { recursive: true, force: true }))
await odradek(['storage', 'format', '--cluster-id=d2FpdHMtb2YtY29tcGF0LQ', '--data-dir', dataDir])

const ALL = Object.keys(LIBRARIES)
/** At its defaults, @platformatic/kafka gives up a join before the session of a dead member has ended. */
const PATIENT = ALL.filter((client) => client !== '@platformatic/kafka')

/** The broker cannot tell its library. */
const UNKNOWN = 'Java 2.3.1'
const OLD = Object.keys(OLD_VERSIONS).filter((client) => client !== UNKNOWN)

/** Starts a broker, and runs `play` for all clients at once. `removals` counts the early removals from a stage's group. */
async function forEachClient(clients, flags, play) {
  const broker = new Program({ args: ['start', ...flags] })
  const [, bootstrap] = await broker.waitFor('its start', ({ stdout }) =>
    /bootstrap: ([^\s,]+).*ready in/s.exec(stdout),
  )
  const removals = ({ name }) =>
    (broker.stdout + broker.stderr).match(new RegExp(`disconnected without leaving.*group=${name}`, 'g'))?.length ?? 0
  const plays = clients.map((client) => withStage(bootstrap, 1, (stage) => play(client, stage, removals)))
  const failures = (await Promise.allSettled(plays)).flatMap(({ reason }) => reason ?? [])
  broker.signal('SIGTERM')
  await broker.exited
  if (failures.length > 0)
    throw new AggregateError(failures, `${failures.length} clients have failed\n${broker.stderr}`)
}

/** Sends `signal` to a reader of each client, and waits until its successor has read. */
function replacing(name, { clients, flags = [], signal, isRemovedEarly }) {
  const body = ({ note }) =>
    forEachClient(clients, ['--port', '0', ...flags], async (client, stage, removals) => {
      const first = stage.start(client)
      await stage.untilRead(first)
      first.signal(signal)
      note(`${client}: ${(await stage.untilRead(stage.start(client))).toFixed(1)} s`)
      assert.equal(removals(stage) > 0, isRemovedEarly, client)
    })
  scenario(name, body, { deadlineMs: 300_000 })
}

/** Restarts a reader beside a second service with its library. The connections alternate between IPv4 and IPv6. */
function restarting(name, clients, times) {
  const body = async ({ note }) => {
    const proxy = new SlowProxy()
    const [port] = await freePorts(1)
    const advertised = `advertised.listeners=PLAINTEXT://${await proxy.listen(port, true)}`
    const play = (client, stage, removals) =>
      withStage(stage.bootstrap, 1, async (other) => {
        const neighbour = other.start(client)
        await other.untilRead(neighbour)
        for (let run = 0; run <= times; run++) {
          const reader = stage.start(client)
          await stage.untilRead(reader)
          if (run < times) await reader.kill()
        }
        await other.untilRead(neighbour)
        note(`${client}: ${removals(stage)} of ${times} early`)
        assert.equal(removals(stage), times, client)
        assert.equal(removals(other), 0, `${client}: the second service was removed`)
        assert.ok(!proxy.expelling.has(stage.name), `${client}: a living member was removed`)
      })
    await forEachClient(clients, ['--port', String(port), '--set', advertised], play).finally(() => proxy.close())
  }
  scenario(name, body, { deadlineMs: 900_000 })
}

const KILLED = { signal: 'SIGKILL', isRemovedEarly: true }
replacing('a killed reader makes way at once', { ...KILLED, clients: Object.keys(READERS) })
// Here the connections of one client lead to different brokers.
replacing('a killed reader makes way at once on three brokers', { ...KILLED, clients: ALL, flags: ['--brokers', '3'] })
restarting('a killed reader makes way beside a second service', ['kcat', 'confluent-kafka', ...OLD], 1)
for (const client of [...ALL, ...OLD])
  restarting(`${client} restarts early 8 times beside a second service`, [client], 8)
replacing('a dead reader of an unknown library keeps its session', {
  ...KILLED,
  clients: [UNKNOWN],
  isRemovedEarly: false,
})
replacing('a paused reader keeps its session', { clients: PATIENT, signal: 'SIGSTOP', isRemovedEarly: false })
replacing('in production, a dead reader keeps its session', {
  clients: PATIENT,
  flags: ['--profile', 'production', '--data-dir', dataDir],
  signal: 'SIGKILL',
  isRemovedEarly: false,
})

await run('waits', { ownNodes: true })
