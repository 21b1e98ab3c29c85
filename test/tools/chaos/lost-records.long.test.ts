import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { until } from '../../until.ts'
import { Scene } from './recorded-cluster.ts'

const QUICK_FENCING = {
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '200',
  'controller.quorum.election.timeout.ms': '500',
  'controller.quorum.fetch.timeout.ms': '2000',
}

t.test(
  'records written with acks=1 to a leader that is isolated and then killed are lost, and the loss is reported',
  async (t) => {
    const scene = await Scene.open(t, { brokers: 3, config: QUICK_FENCING })
    const { cluster, topic, controls, recorder } = scene
    const { view } = cluster.observed!
    const node = cluster.nodes[0]!.forTests()
    await controls.moveLeader(topic, 0, 1)
    await scene.send(['safe'], { acks: 1 })
    await controls.waitForMessages(topic, 1)

    recorder.failure({ kind: 'cut off', text: 'broker 1 was cut off', partitions: [{ topic, partition: 0 }] })
    recorder.failure({
      kind: 'other',
      text: 'another partition failed',
      partitions: [{ topic: scene.output, partition: 0 }],
    })
    const cutOff = view.findLeader(topic, 0)!.partition.log
    node.isolate()
    t.equal(await scene.send(['a', 'b'], { acks: 1 }), ErrorCode.NONE)
    const unanswered = scene.send(['never acknowledged'], { acks: -1 }, 'careful')
    await until(() => view.findLeader(topic, 0)?.partition.log.logEndOffset === 4)
    const resent = controls.produce(topic, [{ key: 'later', value: '' }])
    await until(() => cutOff.logEndOffset === 5)
    await node.kill()
    await unanswered
    node.heal()
    t.same(await resent, [{ partition: 0, offset: 1 }], 'a write of the controls goes on to the new leader')
    await until(() =>
      cluster.observed!.timeline!()!.partitions[0]?.samples.some(
        ({ leader, isr, logEnds }) => logEnds.includes(null) && leader !== null && !isr.includes(1),
      ),
    )
    await node.start()
    recorder.healed()

    t.same(await scene.summary(), ['lost a@1 b@2'])
    t.match((await recorder.judge()).verdicts[0], {
      text: `2 records that client shop sent with acks=1: ${topic}-0, offsets 1 to 2, with keys a, b`,
      remedy: 'Set acks=all.',
      cause: { text: 'broker 1 was cut off' },
    })
    const { partitions, verdicts } = cluster.observed!.timeline!()!
    t.match(verdicts, [{ kind: 'lost', cause: 'broker 1 was cut off' }])
    t.match(partitions, [{ topic, lost: [{ first: 1, last: 2, clientId: 'shop' }] }])
    const { samples, replicas } = partitions[0]!
    t.ok(
      samples.some(({ logEnds }) => logEnds[replicas.indexOf(1)] === null),
      'the time line shows that broker 1 was down',
    )
    t.ok(
      samples.some(({ leader, isr }) => leader !== null && !isr.includes(1)),
      'the time line shows the new leader',
    )
    const truncation = async () => (await controls.findings()).filter(({ kind }) => kind === 'records-lost')
    await until(async () => (await truncation()).length)
    t.match(await truncation(), [{ summary: 'Partition orders-0 lost 2 acknowledged records.', clientId: 'shop' }])
  },
)
