import t from 'tap'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { record } from '../../../src/metadata/record.ts'
import { salvage } from '../../../src/quorum/damage/salvage.ts'
import { topic } from '../cluster.ts'
import { idOf, LogFiles, namesIn, partition } from '../log-files.ts'

const begin = record('BeginTransactionRecord', 0, { name: null })
const end = record('EndTransactionRecord', 0, {})
const abort = record('AbortTransactionRecord', 0, { reason: null })

function salvaged(beforeGap: readonly MetadataRecord[], afterGap: readonly MetadataRecord[]) {
  const files = new LogFiles()
  files.segment(0, [1, ...beforeGap])
  files.segment(10, afterGap)
  return salvage(files.disk, [files.survey])
}

t.test('the records of a transaction are salvaged if it has ended, or may have ended in a gap', async (t) => {
  t.equal(namesIn(salvaged([begin, topic('a'), end, topic('b')], []).image), 'ab')
  t.equal(namesIn(salvaged([begin, topic('a'), abort, topic('b')], []).image), 'b')
  t.equal(namesIn(salvaged([topic('a'), begin, topic('b')], []).image), 'a')
  t.equal(namesIn(salvaged([begin, topic('a')], [topic('b')]).image), 'ab')
})

t.test('after a gap, a topic replaces one of the same name, and records of unknown topics are counted', async (t) => {
  const again = record('TopicRecord', 0, { name: 'a', topicId: idOf('again') })
  const { image, orphans, missing } = salvaged([topic('a')], [again, partition('lost'), partition('again')])
  t.strictSame([...image.topics.byId.keys()], [idOf('again')])
  t.strictSame([image.topics.byName.get('a')!.partitions.size, orphans, missing], [1, 1, [{ start: 2, end: 10 }]])
})
