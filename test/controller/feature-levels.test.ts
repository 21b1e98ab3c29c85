import t from 'tap'
import { freshFeatureRecords } from '../../src/controller/features.ts'
import { FEATURE, METADATA_VERSION } from '../../src/metadata/features.ts'
import { record } from '../../src/metadata/record.ts'
import { clusterOf, controllerOver, directoryOf, heartbeatOf, ImmediateLog, replayed } from './harness.ts'

t.test('cordoned directories are stored from exactly the metadata.version that has them', async (t) => {
  for (const below of [0, 1]) {
    const level = { name: FEATURE.METADATA_VERSION, featureLevel: METADATA_VERSION.CORDONED_DIRS - below }
    const log = new ImmediateLog()
    const controller = controllerOver(log, { image: replayed(clusterOf(1), [record('FeatureLevelRecord', 0, level)]) })
    await controller.brokerHeartbeat({ ...heartbeatOf(1, 1n, 100), cordonedLogDirs: [directoryOf(1)] })
    t.equal(log.records.filter(({ type }) => type === 'BrokerRegistrationChangeRecord').length, 1 - below)
  }
})

t.test(
  'a new cluster that poses as an old release has no records for the features that the release lacks',
  async (t) => {
    t.match(freshFeatureRecords('3.9'), { length: 1, 0: { value: { name: FEATURE.METADATA_VERSION } } })
  },
)
