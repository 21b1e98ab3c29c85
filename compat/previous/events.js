// What happens to broker 1 between the two halves of the work. `around` gets the second half as `work`.
import { once } from 'node:events'
import net from 'node:net'
import { setTimeout as pass } from 'node:timers/promises'
import { eventually } from '../lib/runner.js'
import { ON_FIRST } from './application.js'

const MAX_CONNECTIONS = 100
/** Long enough for several retries of the impatient producers. */
const FULL_MS = 7000
const IMPATIENT = { 'enable.idempotence': false, 'socket.timeout.ms': 2000 }

export const EVENTS = {
  'no event': { around: (_, work) => work() },

  'a restart': {
    async around(application, work) {
      await application.cluster.restartFirst()
      await application.allInSync()
      await work()
    },
  },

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
