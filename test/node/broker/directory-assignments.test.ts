import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { DirectoryAssignments } from '../../../src/node/broker/directory-assignments.ts'
import type { ControllerChannel } from '../../../src/node/controller-channel.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { clusterOf, directoryOf } from '../../controller/harness.ts'
import { TOPIC, withTopic } from '../../controller/partitions.ts'

const [CURRENT, TARGET] = [directoryOf(1), directoryOf(2)]

/**
 * Sets up the part of a broker that tells the controller which log directory holds each replica. The metadata lists one
 * replica, in the directory CURRENT.
 */
function broker() {
  const time = new ManualTime()
  const image = withTopic(clusterOf(1), { replicas: [1], isr: [1], leader: 1, directories: [CURRENT] })
  const sent: string[] = []
  const send = async (_: number, { directories }: { directories: { id: string }[] }) => {
    sent.push(...directories.map(({ id }) => id))
    return { errorCode: ErrorCode.NONE }
  }
  const assignments = new DirectoryAssignments({
    nodeId: 1,
    timers: time,
    channel: { send } as unknown as ControllerChannel,
    directoryOf: () => CURRENT,
    image: () => image,
    brokerEpoch: () => 1n,
  })
  const assign = (directory: string) => assignments.assign({ topicId: TOPIC.topicId, index: 0, directory })
  return { time, sent, assign }
}

t.test(
  "if a replica's move to another log directory is cancelled immediately, the broker sends the controller just one assignment, which names the original directory",
  async (t) => {
    const { time, sent, assign } = broker()
    assign(TARGET)
    assign(CURRENT)
    await time.run(1000)
    t.same(sent, [CURRENT])
  },
)

t.test(
  "a broker keeps reporting a replica's new log directory to the controller as long as the metadata still shows the old directory",
  async (t) => {
    const { time, sent, assign } = broker()
    assign(TARGET)
    await time.run(1000)
    t.same(sent.slice(0, 2), [TARGET, TARGET])
  },
)
