import { ACKNOWLEDGE_TYPE } from '../../../protocol/share/state.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { SHARE_TOPIC, ShareMember } from '../../share-member.ts'
import { cpuMs, type GrowthCase } from '../case.ts'

const { ACCEPT, REJECT } = ACKNOWLEDGE_TYPE
const TYPES = [ACCEPT, REJECT, ACCEPT, REJECT, ACCEPT]

export const cases: Record<string, GrowthCase> = {
  shareAcknowledgementsBackwards: { n: 1000, limit: { ratio: 12 }, warmsUp: true, measure: acknowledgeBackwardsMs },
}

/**
 * Measures the CPU time (client plus broker) for a share consumer to acknowledge `count` records, newest first. Each
 * request holds five records, which are alternately accepted and rejected.
 */
async function acknowledgeBackwardsMs(count: number): Promise<number> {
  const broker = await startBroker({ host: '127.0.0.1', topics: [SHARE_TOPIC] })
  const member = await ShareMember.holding(`127.0.0.1:${broker.port}`, count)
  try {
    return await cpuMs(async () => {
      for (let offset = count - TYPES.length; offset >= 0; offset -= TYPES.length) {
        const outcome = await member.acknowledge(offset, TYPES)
        if (outcome !== 'NONE') throw new Error(`ShareAcknowledge failed with ${outcome}`)
      }
    })
  } finally {
    member.connection.close()
    await broker.stop()
  }
}
