import t from 'tap'
import { Codec } from '../../../../protocol/compression/index.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { LogWorld, NOW_MS } from '../../world.ts'

t.test(
  'timestamp searches in a large batch run one at a time, while searches in small batches do not wait',
  async (t) => {
    const w = new LogWorld()
    const record = (timestamp: number, bytes: number) => ({ timestamp, key: null, value: Buffer.alloc(bytes) })
    w.append(buildBatch({ codec: Codec.ZSTD, records: [record(NOW_MS, 10)] }))
    const records = Array.from({ length: 8 }, (_, index) => record(NOW_MS + 1 + index, 1024 * 1024))
    w.append(buildBatch({ codec: Codec.ZSTD, records }))
    let endOther!: () => void
    const other = new Promise<void>((resolve) => {
      endOther = resolve
    })
    w.environment.largeSearches.add(() => other)
    let ended = 0
    const large = [w.log.offsetForTimestamp(NOW_MS + 8), w.log.maxTimestamp()].map((search) =>
      search.finally(() => ended++),
    )
    for (let round = 0; round < 50; round++) await w.log.offsetForTimestamp(NOW_MS)
    t.equal(ended, 0)
    endOther()
    t.match(await Promise.all(large), [{ offset: 8 }, { offset: 8 }])
  },
)
