import t from 'tap'
import { numbered, tiered } from './harness.ts'

// The former leader ends at offset 5. Its successor has batches of three records from offset 3 on.
const FORMER_END = 5

for (const [place, end] of Object.entries({ 'on its disk': 6, 'only in the store': 24 }))
  for (const start of [0, FORMER_END - 1, FORMER_END, FORMER_END + 1])
    t.test(`a former leader catches up with a tiered log that starts at ${start}, ${place}`, async (t) => {
      const topic = await tiered(t, { brokers: 3, replicas: [1, 2] })
      const { cluster } = topic
      await topic.write(numbered(0, 3))
      cluster.cut(1, [2, 3])
      await cluster.outcome(cluster.produce(1, numbered(3, FORMER_END, 'lost'), { acks: 1 }))
      t.equal(cluster.replica(1).log.logEndOffset, FORMER_END)
      cluster.node(1).kill('written')
      await cluster.until(
        () => cluster.hasController && topic.leader === 2 && cluster.replica(2).isLeader,
        'an election',
      )
      cluster.heal()
      t.equal(topic.log.logEndOffset, 3)
      for (let offset = 3; offset < end; offset += 3)
        await cluster.outcome(cluster.produce(2, numbered(offset, offset + 3)))
      await topic.offloaded()
      t.equal(topic.log.localLogStartOffset > FORMER_END, place === 'only in the store')
      await topic.truncate(start)
      await cluster.boot(1)
      await cluster.allInSync()
      await cluster.stop(2)
      await cluster.until(
        () =>
          cluster.hasController && topic.leader === 1 && cluster.replica(1).isLeader && !cluster.replica(1).awaitsStore,
        'it leads again',
      )
      t.equal(await topic.offset(-2), start)
      // The first batch may begin below the start.
      t.same((await topic.read(start)).slice(start - end), numbered(start, end))
    })
