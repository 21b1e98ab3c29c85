import t from 'tap'
import { compareTranscripts } from './consumer-group-player.ts'
import { shareCommands } from './share-commands.ts'

t.test('the responses and stored records of share groups match those recorded from Apache Kafka', (t) =>
  compareTranscripts(t, 'share-group-transcripts', shareCommands(), {
    'group.share.assignment.interval.ms': 0,
    'group.share.heartbeat.interval.ms': 5000,
    'group.share.max.size': 3,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.snapshot.update.records.per.snapshot': 6,
  }),
)
