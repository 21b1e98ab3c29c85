import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { eventually } from '../until.ts'
import { compareTranscripts } from './consumer-group-player.ts'
import { TestBroker } from './harness.ts'
import { shareCommands } from './share-commands.ts'
import { GROUP, SMALL_STATE, setGroupConfigs } from './share-harness.ts'

// Each reset raises the group epoch (KAFKA-20910). Apache Kafka 4.4.0 lacks that fix, so after the recording each
// accepted `alter-offsets` got its ShareGroupMetadata record, and the epochs behind it were raised.
t.test('the responses and stored records of share groups match those recorded from Apache Kafka', (t) =>
  compareTranscripts(t, 'share-group-transcripts', shareCommands(), {
    'group.share.assignment.interval.ms': 0,
    'group.share.heartbeat.interval.ms': 5000,
    'group.share.max.size': 3,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.snapshot.update.records.per.snapshot': 6,
  }),
)

t.test(
  'a member loses a deleted topic at its current epoch, without waiting for the assignment interval',
  async (t) => {
    const topics = ['kept', 'deleted']
    const config = {
      ...SMALL_STATE,
      'group.share.assignment.interval.ms': 0,
      'group.share.max.assignment.interval.ms': 600_000,
    }
    const test = await TestBroker.start(t, { topics, config })
    await test.send(API_KEY.FIND_COORDINATOR, 1, { key: GROUP, keyType: 0 })
    let memberEpoch = 0
    const heartbeat = async () => {
      const request = { groupId: GROUP, memberId: 'a', memberEpoch, subscribedTopicNames: topics }
      const response = await test.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request)
      memberEpoch = response.memberEpoch
      return response.assignment?.topicPartitions.length
    }
    await eventually(heartbeat, (count) => count === 2)
    const formerEpoch = memberEpoch

    await setGroupConfigs(test.wire, { 'share.assignment.interval.ms': '600000' })
    await test.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['deleted'], timeoutMs: 10_000 })
    await eventually(heartbeat, (count) => count === 1)
    t.equal(memberEpoch, formerEpoch)
  },
)
