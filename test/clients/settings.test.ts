import t from 'tap'
import { remedyFor } from '../../src/clients/settings.ts'
import { GRANTED } from '../../src/clients/shortcuts.ts'
import { adviceOnDropouts, settingFor } from '../../src/tools/findings/setting-for.ts'
import type { Survey } from '../../src/tools/findings/survey.ts'

const client = (library: string | null, clientId = 'billing', ...groupIds: string[]) => ({
  clientId,
  library,
  groupIds: new Set(groupIds),
})

t.test("a finding names a setting of the client's own library, whichever that is", async (t) => {
  const surveyOf = (library: string) => ({ clients: [client(library)] }) as unknown as Survey
  t.match(settingFor(surveyOf('Sarama'), 'billing', 'earliest'), /^Set Consumer.Offsets.Initial/)
  for (const library of Object.keys(GRANTED).filter((name) => name !== 'Odradek'))
    for (const fault of ['acks', 'earliest', 'readCommitted', 'commitSoon'] as const)
      t.not(settingFor(surveyOf(library), 'billing', fault), remedyFor(fault, undefined), `${library}: ${fault}`)
})

t.test('a finding names a limit for slow handlers in each library but kafka-go, which has none', async (t) => {
  for (const library of Object.keys(GRANTED).filter((name) => name !== 'Odradek')) {
    const groups = new Map([['billing', { members: [client(library)] }]])
    const survey = { clients: [client(library)], groups, consumers: { groups: new Map() } } as unknown as Survey
    const advice = adviceOnDropouts(survey, 'billing', (limit) => `Raise ${limit}`)
    t.match(advice, library === 'kafka-go' ? /^A slow handler does not/ : /^Raise \S+$/, library)
  }
})

t.test("a remedy has the names of the client's library, or says that they are Java's", async (t) => {
  t.match(remedyFor('acks', client('Platformatic')), /acks: -1 to send\(\)/)
  t.match(remedyFor('idempotence', client('kafka-go')), /--allow doubled/)
  t.match(remedyFor('commitLast', client('Java')), /commitSync.*\nWith Spring Kafka.*@KafkaListener/)
  t.match(remedyFor('commitLast', client('kafkajs', 'billing-server', 'billing-server')), /NestJS commits/)
  t.match(remedyFor('commitLast', client('kafkajs', 'api-server', 'billing')), /eachMessage/)
  t.match(remedyFor('commitLast', client('aiokafka')), /enable_auto_commit=False/)
  for (const unknown of [undefined, client(null), client('constructor')])
    t.match(remedyFor('acks', unknown), /^Set acks=all. These are the Java client's names/)
})
