import { isDeepStrictEqual } from 'node:util'
import { CLIENTS } from './clients.js'
import { Group } from './group.js'
import { World } from './world.js'

/** Several libraries ask for a session of 10 s, which a living member can miss on a busy machine. */
const LONG_SESSION_MS = 300_000
/** For a scenario that `awaitsSession`. A JoinGroup may wait this long for a dead member, and Sarama allows it 30 s. */
const SHORT_SESSION_MS = 25_000

// Each broker adds a listener that kills it.
process.setMaxListeners(0)

/** Lets the groups of a scenario wait for each other. */
class Meeting {
  #count
  #waiting = []
  #action

  constructor(count) {
    this.#count = count
  }

  /** Resolves when all groups have called it, and `action` has run once. */
  together = (action) => {
    this.#action = action
    const met = new Promise((resolve) => this.#waiting.push(resolve))
    this.#maybeGoOn()
    return met
  }

  leave() {
    this.#count--
    this.#maybeGoOn()
  }

  async #maybeGoOn() {
    if (this.#waiting.length === 0 || this.#waiting.length < this.#count) return
    const waiting = this.#waiting.splice(0)
    await this.#action?.()
    for (const resolve of waiting) resolve()
  }
}

/** Returns the clients of a scenario. If `wanted` has names, it returns only those. */
export const clientsOf = ({ mode = 'plain', clients = () => true }, wanted = []) =>
  Object.entries(CLIENTS)
    .filter(([client, { modes, protocol }]) => modes.includes(mode) && clients({ client, protocol }))
    .map(([client]) => client)
    .filter((client) => wanted.length === 0 || wanted.includes(client))

/** Plays a scenario, and resolves with the differences from Apache Kafka's outcome for each client, and the broker's log. */
export async function play(scenario, { target, clients }) {
  const world = new World()
  const meeting = new Meeting(clients.length)
  const differencesOf = async (client) => {
    const group = new Group(world, client)
    const stuck = await scenario.play(group, { world, target, together: meeting.together }).then(
      () => [],
      (error) => [error.message],
    )
    meeting.leave()
    const { outcome } = group
    outcome.errors = outcome.errors.filter((text) => !scenario.harmless?.test(text))
    const wrong = Object.entries(scenario.expected)
      .filter(([key, value]) => !isDeepStrictEqual(outcome[key], value))
      .map(([key, value]) => `${key}: ${JSON.stringify(outcome[key])}, expected ${JSON.stringify(value)}`)
    return { client, differences: [...stuck, ...wrong] }
  }
  try {
    await world.open(target, scenario.config)
    const { delayOf = world.proxy.delayOf, connectMs = 0, awaitsSession } = scenario
    Object.assign(world.proxy, { delayOf, connectMs, minSessionMs: awaitsSession ? SHORT_SESSION_MS : LONG_SESSION_MS })
    return { results: await Promise.all(clients.map(differencesOf)), log: world.recentLog() }
  } finally {
    await world.close()
  }
}
