// What happens to broker 1 between the two halves of the work. `around` gets the second half as `work`.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import net from 'node:net'
import { join } from 'node:path'
import { setTimeout as pass } from 'node:timers/promises'
import { promisify } from 'node:util'
import { eventually } from '../../lib/runner.js'
import { ON_FIRST } from './application.js'
import { Ticker } from './ticker.js'

const MAX_CONNECTIONS = 100
/** Long enough for several retries of the impatient producers. */
const FULL_MS = 7000
const IMPATIENT = { 'enable.idempotence': false, 'socket.timeout.ms': 2000 }
/** Such a producer moves to the successor during a pause, and asks the former leader for metadata after it. */
const WATCHFUL = { 'socket.timeout.ms': 2000, 'topic.metadata.refresh.interval.ms': 100, 'linger.ms': 0 }
const SHORT_SESSIONS = { 'broker.session.timeout.ms': 3000, 'broker.heartbeat.interval.ms': 500 }

/**
 * Where other processes can take over, the broker stays down until they have. If it is the controller, broker 2 gets
 * the signal instead, so that the builds' times can be compared.
 */
const restartDuringWrites = (signal) => async (application, work) => {
  const { cluster } = application
  const hasOthers = cluster.programs.length > 1
  const at = hasOthers && /^LeaderId\W+1$/m.test(await application.odradek('quorum', 'status')) ? 1 : 0
  const ticker = new Ticker(application)
  try {
    await ticker.served()
    const working = work()
    await ticker.served()
    await cluster.restart({ at, by: signal, meanwhile: () => hasOthers && ticker.served() })
    await Promise.all([working, ticker.served()])
  } finally {
    await ticker.stop()
  }
  await application.allInSync()
}

const segmentsOf = (cluster) => globSync(join(cluster.dir, 'data-0', 'prices-0', '*.log')).sort()

function emptySegment({ cluster }) {
  const meanwhile = () => {
    const second = segmentsOf(cluster)[1]
    for (const suffix of ['.log', '.index', '.timeindex']) truncateSync(second.replace(/\.log$/, suffix))
  }
  return cluster.restart({ meanwhile })
}

/** Pauses a replica of `ON_FIRST` until the others have taken over, beside a producer that outlasts the pause. */
const pauseDuringWrites = (at) => ({
  needs: 'three processes',
  isOnlyKnown: true,
  // The session ends between two of the ticker's timeouts, so that the time without service varies little.
  config: { ...SHORT_SESSIONS, 'broker.session.timeout.ms': 4500 },
  async around(application, work) {
    const program = application.cluster.programs[at]
    const ticker = new Ticker(application)
    const pause = async (nextRecord) => {
      await Promise.all([ticker.served(), nextRecord()])
      const working = work()
      program.signal('SIGSTOP')
      await ticker.served()
      await nextRecord()
      program.signal('SIGCONT')
      await Promise.all([working, application.allInSync()])
      await nextRecord()
    }
    await application.writeDuring(ON_FIRST, WATCHFUL, pause).finally(() => ticker.stop())
  },
})

/**
 * Its uncommitted record lies in the gap before an epoch, whose start the next leader's copy cannot tell (ADR 14).
 * The topic gets `policy`, if there is one, before the return.
 */
const staleLeaderReturns = (policy) => ({
  needs: ['three processes', 'a compacted topic'],
  isOnlyKnown: true,
  config: SHORT_SESSIONS,
  async around(application, work) {
    const { cluster } = application
    const followers = cluster.programs.slice(1)
    const [replaced, uncommitted] = application.newKeys(2)
    const producer = await application.connect((kafka) => kafka.producer(), { brokers: [cluster.addresses[0]] })
    const send = (key, acks) => producer.send({ topic: 'prices', acks, messages: [{ key, value: 'x' }] })
    await send(replaced, -1)
    for (const follower of followers) follower.signal('SIGSTOP')
    // The first record answers the fetches that are still waiting.
    for (const key of [replaced, uncommitted]) await send(key, 1)
    application.expect('prices', `${uncommitted} 1`, 0)
    const meanwhile = async () => {
      for (const follower of followers) follower.signal('SIGCONT')
      await application.ledBy('prices', 2)
      // An idempotent producer would leave an empty batch, and so no gap.
      await application.writeKeys('prices', [replaced], 2, { 'enable.idempotence': false })
      await application.overwrite('prices', [replaced], 2, 3)
      // These close the segment.
      await application.write('prices', 1500, 900)
      await eventually('the gap is there', async () => !(await application.hasValueOf('prices', 2)), 60_000)
      const wipe = () => rmSync(join(cluster.dir, 'data-2', 'prices-0'), { recursive: true })
      await cluster.restart({ at: 2, meanwhile: wipe })
      await application.ledBy('prices', 2, 2)
      await cluster.restart({ at: 1 })
      await application.ledBy('prices', 3)
      if (policy)
        await application.odradek('configs', 'alter', 'topic', 'prices', '--add-config', `cleanup.policy=${policy}`)
    }
    await cluster.restart({ by: 'SIGKILL', meanwhile })
    await application.allInSync()
    await application.odradek('elect', '--preferred', '--topic', 'prices')
    await application.ledBy('prices', 1)
    await work()
  },
})

export const EVENTS = {
  /** The first half of each case has no event either. */
  'no event': { isOnlyKnown: true, around: (_, work) => work() },

  'a restart': {
    async around(application, work) {
      await application.cluster.restart()
      await application.allInSync()
      await work()
    },
  },

  'kill -9 during writes': { around: restartDuringWrites('SIGKILL') },

  'a stop during writes': { isOnlyKnown: true, around: restartDuringWrites('SIGTERM') },

  /** For a moment every broker is fenced, and each leader then starts from a producer snapshot. */
  'all stop during writes': {
    needs: 'three processes',
    isOnlyKnown: true,
    async around(application, work) {
      const { cluster } = application
      const ticker = new Ticker(application)
      try {
        const working = work()
        await ticker.served()
        await Promise.all(cluster.programs.map((_, at) => cluster.restart({ at })))
        await Promise.all([working, ticker.served()])
      } finally {
        await ticker.stop()
      }
      await application.allInSync()
    },
  },

  /** Its records count as lost unless `scrub` fails. */
  'a segment is emptied': {
    isOnlyKnown: true,
    config: { 'odradek.profile': 'production' },
    async around(application, work) {
      await emptySegment(application)
      await work()
      await application.odradek('scrub').catch((error) => {
        if (error.exitCode !== 2) throw error
        application.giveUp('prices')
      })
    },
  },

  /** The user runs the command that the broker prints, if any. The later records must then be read behind the gap. */
  'a loss is accepted': {
    isOnlyKnown: true,
    async around(application, work) {
      const { command, dir, programs } = application.cluster
      await emptySegment(application)
      const told = () => /To accept the loss|gave up records/.exec(programs[0].stderr)?.[0]
      await eventually('the broker tells of the loss', told, 60_000)
      const accept = ['storage', 'accept-loss', '--data-dir', join(dir, 'data-0'), '--execute']
      if (told() === 'To accept the loss') await promisify(execFile)(command[0], [...command.slice(1), ...accept])
      application.giveUp('prices')
      await work()
    },
  },

  /** The other replicas are intact, so `scrub` must come to find nothing. */
  'a bit flips': {
    needs: ['three processes', 'a compacted topic'],
    isOnlyKnown: true,
    async around(application, work) {
      const meanwhile = () => {
        const [first] = segmentsOf(application.cluster)
        const bytes = readFileSync(first)
        bytes[bytes.length >> 1] ^= 1
        writeFileSync(first, bytes)
      }
      await application.cluster.restart({ meanwhile })
      await application.allInSync()
      const isIntact = () =>
        application.odradek('scrub').then(
          () => true,
          () => pass(2000),
        )
      await Promise.all([work(), eventually('the replica is repaired', isIntact, 60_000)])
    },
  },

  'a stale leader returns': staleLeaderReturns(),

  'a stale leader returns after compaction is switched off': staleLeaderReturns('delete'),

  /** On waking it still calls itself the leader, and lacks what its successor has acknowledged (ADR 42). */
  'a leader is paused': pauseDuringWrites(0),

  /** Writes wait for it until it leaves the ISR. */
  'a follower is paused': pauseDuringWrites(1),

  /** It loses the controllers. Clients and the other brokers still reach it. */
  'a broker is cut off': {
    needs: 'three processes',
    cutsControllers: true,
    async around(application, work) {
      const { toControllers, programs } = application.cluster
      toControllers.forEach((link, at) => void link.cut((clientId) => at === 0 || /\b1\b/.test(clientId)))
      await eventually('broker 1 notices', () => /fenced and replaced/.test(programs[0].stderr), 60_000)
      await work()
      for (const link of toControllers) link.heal()
      await application.allInSync()
    },
  },

  'a broker is full': {
    config: { 'max.connections': MAX_CONNECTIONS },
    async around(application, work) {
      const crowd = []
      while (crowd.length < MAX_CONNECTIONS + 10) {
        crowd.push(net.connect(application.cluster.firstPort, '127.0.0.1').on('error', () => {}))
        await once(crowd.at(-1), 'connect')
      }
      await Promise.all([
        work(),
        ...[100, 300_000].map((bytes) => application.write(ON_FIRST, 1, bytes, IMPATIENT)),
        pass(FULL_MS).then(() => crowd.map((socket) => socket.destroy())),
      ])
    },
  },
}
