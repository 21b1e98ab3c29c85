import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { clusterOf } from '../controller/harness.ts'
import { partitionIn, TOPIC, withTopic } from '../controller/partitions.ts'
import { controllerApi } from './controller-api.ts'
import { TestBroker, versionsOf } from './harness.ts'

const topicPartitions = [{ topic: TOPIC.name, partitions: [0, 1] }]

t.test('brokers serve every version of ElectLeaders', async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic(TOPIC.name, 1)
  for (const version of versionsOf(API_KEY.ELECT_LEADERS)) {
    const { replicaElectionResults } = await broker.send(API_KEY.ELECT_LEADERS, version, { topicPartitions })
    t.match(replicaElectionResults, [
      {
        topic: TOPIC.name,
        partitionResult: [
          { partitionId: 0, errorCode: ErrorCode.ELECTION_NOT_NEEDED },
          { partitionId: 1, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
        ],
      },
    ])
  }
})

t.test('ElectLeaders makes the preferred replica leader', async (t) => {
  const { send, controller } = controllerApi(withTopic(clusterOf(1, 2), { replicas: [2, 1], leader: 1 }))
  const { replicaElectionResults } = await send(API_KEY.ELECT_LEADERS, 2, { topicPartitions: null })
  t.match(replicaElectionResults, [{ partitionResult: [{ partitionId: 0, errorCode: ErrorCode.NONE }] }])
  t.equal(partitionIn(controller.image).leader, 2)
})

t.test(
  'if a whole ElectLeaders request fails, the error is reported for each partition, and from v1 on also at the top level of the response',
  async (t) => {
    const { send, versionsOf } = controllerApi(clusterOf(1), { active: false })
    for (const version of versionsOf(API_KEY.ELECT_LEADERS)) {
      const { errorCode, replicaElectionResults } = await send(API_KEY.ELECT_LEADERS, version, { topicPartitions })
      t.equal(errorCode, version >= 1 ? ErrorCode.NOT_CONTROLLER : ErrorCode.NONE)
      const partitionResult = [0, 1].map((partitionId) => ({ partitionId, errorCode: ErrorCode.NOT_CONTROLLER }))
      t.match(replicaElectionResults, [{ topic: TOPIC.name, partitionResult }])
    }
  },
)
