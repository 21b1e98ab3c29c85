import { API_KEY, apiByKey } from '../../../protocol/api/index.ts'
import { encodeRequest } from '../../../protocol/frame.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import type { StartedBroker } from '../../child.ts'
import { Connection } from '../../connection.ts'
import type { CostCase } from '../case.ts'

const CLIENT_IDS = 10_000
const SCRAPES = 3

export const cases: Record<string, CostCase> = {
  metricsOf10000ClientIds: {
    flags: ['--topic', 'orders', '--set', 'odradek.admin.listener=127.0.0.1:0'],
    prepare: produceUnderQuotas,
    async load({ output }) {
      const url = `${/http:\/\/[\d.]+:\d+/.exec(output)![0]}/metrics`
      const texts = await Promise.all(Array.from({ length: SCRAPES }, async () => (await fetch(url)).text()))
      return `${SCRAPES} answers with ${texts[0]!.split('\n').length} lines`
    },
  },
}

/**
 * Sets default quotas on the byte rate and the request time of clients, and then sends Produce requests that each have
 * a different client id.
 */
async function produceUnderQuotas({ address }: StartedBroker): Promise<void> {
  const connection = await Connection.open(address)
  const ops = ['producer_byte_rate', 'request_percentage'].map((key) => ({ key, value: 1e9, remove: false }))
  const entries = [{ entity: [{ entityType: 'client-id', entityName: null }], ops }]
  await connection.call(API_KEY.ALTER_CLIENT_QUOTAS, 1, { entries, validateOnly: false })
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: null }] })
  const body = { acks: 1, timeoutMs: 60_000, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] }
  await new Promise<void>((resolve, reject) => {
    let answered = 0
    connection.listen(() => ++answered === CLIENT_IDS && resolve(), reject)
    for (let id = 0; id < CLIENT_IDS; id++)
      connection.write(encodeRequest(apiByKey(API_KEY.PRODUCE), 9, id, `client-${id}`, body))
  })
  connection.close()
}
