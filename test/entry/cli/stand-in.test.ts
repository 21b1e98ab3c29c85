import t from 'tap'
import { standInSettings } from '../../../src/entry/cli/stand-in.ts'

t.test('the tag of an image chooses the release of Kafka', async (t) => {
  const releases = {
    'confluentinc/cp-kafka:7.6.0': '3.6',
    'mirror:5000/confluentinc/cp-kafka:8.0.0.arm64@sha256:12': '4.0',
    'confluentinc/cp-kafka:5.5.4': '2.8',
    'apache/kafka:3.9.1': '3.9',
    'confluentinc/cp-kafka:99.0.0': undefined,
    'confluentinc/cp-kafka:latest': undefined,
    'odradek:8.4.0': undefined,
  }
  for (const [image, release] of Object.entries(releases))
    t.equal(standInSettings(image, {})['odradek.as.version'], release, image)
  t.same(standInSettings('apache/kafka:3.9.1', { KAFKA_ODRADEK_AS_VERSION: '4.0' }), {})
})

t.test('variables about the network or the files of a container are refused by name', async (t) => {
  const refused = ['LISTENERS', 'CFG_ADVERTISED_LISTENERS', 'LISTENER_SECURITY_PROTOCOL_MAP', 'LOG_DIRS']
  for (const name of refused) t.throws(() => standInSettings('', { [`KAFKA_${name}`]: 'x' }), new RegExp(name))
  t.same(standInSettings('', { KAFKA_NUM_PARTITIONS: '3', KAFKA_ODRADEK_SCHEMA_REGISTRY_LISTENER: '0' }), {})
})
