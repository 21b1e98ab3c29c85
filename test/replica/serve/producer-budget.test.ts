import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batch, World } from '../world.ts'

t.test(
  'a broker that has reached its limit of producer ids refuses new producers until the state of existing producers is removed',
  async (t) => {
    const world = await World.start({ maxProducers: 900 })
    world.createTopic('t')
    world.createTopic('crowded')
    const of = (producerId: number, baseSequence = 0) => batch(['a'], { producerId, producerEpoch: 0, baseSequence })
    const append = async (entries: { topic?: string; records: Buffer }[]) => {
      const results = world.append(entries)
      await world.time.settle()
      return results
    }
    await append([{ records: of(0) }])
    await append(Array.from({ length: 1000 }, (_, id) => ({ topic: 'crowded', records: of(id) })))
    t.match(await append([{ records: of(1) }, { records: of(0, 1) }, { records: batch(['without a producer id']) }]), [
      { errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED, errorMessage: /900 producer ids/ },
      { errorCode: ErrorCode.NONE },
      { errorCode: ErrorCode.NONE },
    ])
    world.apply({ type: 'RemoveTopicRecord', version: 0, value: { topicId: world.partition('crowded').topicId } })
    await world.time.run(1000)
    t.match(await append([{ records: of(1) }]), [{ errorCode: ErrorCode.NONE }])
  },
)
