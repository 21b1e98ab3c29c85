import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { Peer } from '../../../src/net/peer.ts'
import type { GrowthCase } from '../case.ts'

export const cases: Record<string, GrowthCase> = {
  deleteAllTopics: { n: 1000, limit: { ratio: 12 }, measure: deleteTopicsMs },
}

const TOPICS_A_REQUEST = 1000
const TIMEOUT_MS = 300_000
const POLL_MS = 50

/**
 * Creates `count` topics, and returns how long it takes to delete them. The clock starts at the first of several
 * DeleteTopics requests, and stops when every topic's log directory has been renamed or removed.
 */
async function deleteTopicsMs(count: number): Promise<number> {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  const broker = await startBroker({ host: '127.0.0.1', dataDir })
  const address = { host: '127.0.0.1', port: broker.port }
  const admin = await Peer.connect({ system: createSystem(), address, clientId: 'bench' })
  const requests = Array.from({ length: count / TOPICS_A_REQUEST }, (_, request) =>
    Array.from({ length: TOPICS_A_REQUEST }, (_, topic) => `topic-${request}-${topic}`),
  )
  const untilLogs = async (wanted: number) => {
    while (readdirSync(dataDir).filter((name) => /^topic-[\d-]+$/.test(name)).length !== wanted) await sleep(POLL_MS)
  }
  try {
    for (const names of requests) {
      const topics = names.map((name) => ({
        name,
        numPartitions: 1,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      }))
      await admin.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: TIMEOUT_MS })
    }
    await untilLogs(count)
    const startMs = performance.now()
    for (const topicNames of requests)
      await admin.send(API_KEY.DELETE_TOPICS, { topicNames, timeoutMs: TIMEOUT_MS }, { version: 5 })
    await untilLogs(0)
    return performance.now() - startMs
  } finally {
    admin.close()
    await broker.stop()
    rmSync(dataDir, { recursive: true })
  }
}
