// The verdicts come from the broker's log, not from a clock. The seconds are printed as notes.
import assert from 'node:assert/strict'
import { LIBRARIES, READERS } from '../../dist/bench/waits/readers.js'
import { withStage } from '../../dist/bench/waits/stage.js'
import { Program } from '../../dist/test/node/broker-process.js'
import { run, scenario } from '../lib/runner.js'

const ALL = Object.keys(LIBRARIES)
/** At its defaults, @platformatic/kafka gives up a join before the session of a dead member has ended. */
const PATIENT = ALL.filter((client) => client !== '@platformatic/kafka')

/** Sends `signal` to a reader of each client, and waits until its successor has read. */
function replacing(name, { clients, flags = [], signal, isRemovedEarly }) {
  const body = async ({ note }) => {
    const broker = new Program({ args: ['start', '--port', '0', ...flags] })
    const [, bootstrap] = await broker.waitFor('its start', ({ stdout }) =>
      /bootstrap: ([^\s,]+).*ready in/s.exec(stdout),
    )
    const replace = (client) =>
      withStage(bootstrap, 1, async (stage) => {
        const first = stage.start(client)
        await stage.untilRead(first)
        first.signal(signal)
        note(`${client}: ${(await stage.untilRead(stage.start(client))).toFixed(1)} s`)
        const removal = new RegExp(`disconnected without leaving.*group=${stage.name}`)
        assert.equal(removal.test(broker.stdout + broker.stderr), isRemovedEarly, client)
      })
    const failures = (await Promise.allSettled(clients.map(replace))).flatMap(({ reason }) => reason ?? [])
    broker.signal('SIGTERM')
    await broker.exited
    if (failures.length > 0) throw new AggregateError(failures, `${failures.length} clients have failed`)
  }
  scenario(name, body, { deadlineMs: 300_000 })
}

const KILLED = { signal: 'SIGKILL', isRemovedEarly: true }
replacing('a killed reader makes way at once', { ...KILLED, clients: Object.keys(READERS) })
// Here the connections of one client lead to different brokers.
replacing('a killed reader makes way at once on three brokers', { ...KILLED, clients: ALL, flags: ['--brokers', '3'] })
replacing('a paused reader keeps its session', { clients: PATIENT, signal: 'SIGSTOP', isRemovedEarly: false })
replacing('in production, a dead reader keeps its session', {
  clients: PATIENT,
  flags: ['--profile', 'production'],
  signal: 'SIGKILL',
  isRemovedEarly: false,
})

await run('waits', { ownNodes: true })
