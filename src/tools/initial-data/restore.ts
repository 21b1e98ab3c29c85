import { ExpectedError } from '../../../protocol/expected-error.ts'
import { byteSize } from '../../base/byte-size.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import { count } from '../findings/words.ts'
import type { InitialData } from './initial-data.ts'
import { clientOf, releaseClients } from './load-dump/load-client.ts'
import type { ClusterView } from './local-cluster/cluster-view.ts'

/** Brings the topics of tiered storage back, for `--restore`. Throws a ConfigError if that is not possible. */
export async function restoreTopics(
  view: ClusterView,
  system: System,
  data: InitialData,
  logger: Logger,
): Promise<void> {
  const broker = view.brokers[0]!
  if (broker.tiering === undefined)
    throw new ConfigError('--restore needs --tiered-storage with the store of the topics.')
  const awaitBrokers = (replicationFactor: number) =>
    broker.awaitReplicasOf([{ name: '', partitions: 1, replicationFactor, configs: {} }])
  const topics = await broker.tiering.restore({ ...data.backup!.restore!, awaitBrokers }).catch((cause: unknown) => {
    throw cause instanceof ExpectedError ? new ConfigError(`Cannot restore: ${cause.message}.`, { cause }) : cause
  })
  if (topics === undefined) logger.info('nothing is restored again: this cluster has completed its restore')
  for (const { name, partitions, bytes, newestMs } of topics ?? []) {
    const newest = newestMs === undefined ? 'no records' : `the newest record from ${timeText(newestMs)}`
    logger.warn(
      `restored ${name} from the store: ${count(partitions, 'partition')}, ${byteSize(bytes)}, ${newest}. ` +
        'Records that had not been uploaded are lost.',
    )
  }
  if (data.backup!.dump !== undefined) return
  const client = clientOf(view, system)
  await releaseClients(view, client).finally(() => client.close())
}

/** Producers choose the timestamps, and a Date does not take all of them. */
const timeText = (ms: number): string => new Date(ms).toJSON()?.replace(/T(\d\d:\d\d).*/, ' $1 UTC') ?? String(ms)
