// Real brokers around a store in a directory.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { batches } from '../../../protocol/records/batch.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { formatHostPort } from '../../../src/net/listener.ts'
import { setUp } from '../../../src/node/config/options.ts'
import type { RestoreChoices } from '../../../src/tiered/restore/plan.ts'
import { instrumentedNode } from '../../../src/tools/controls/instrumented-node.ts'
import { maybeOpenBackup } from '../../../src/tools/initial-data/backup.ts'
import { connectionTo } from '../../../src/tools/local-cluster/local-connection.ts'
import { runCommand } from '../../entry/cli/command.ts'

export type Layout = 'directory' | 'bucket'

const COMMON = {
  'remote.log.manager.task.interval.ms': '1000',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'transaction.partition.verification.enable': 'false',
}

/** Both layouts keep their objects in `DIR/kafka-tiered-storage`. */
const storeConfig = (dir: string, layout: Layout): Record<string, string> =>
  layout === 'directory'
    ? { 'odradek.tiered.storage': dir }
    : {
        'remote.log.storage.system.enable': 'true',
        'remote.log.storage.manager.class.name': 'io.aiven.kafka.tieredstorage.RemoteStorageManager',
        'rsm.config.storage.backend.class': 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
        'rsm.config.storage.root': rootOf(dir),
      }

export const rootOf = (store: string): string => join(store, 'kafka-tiered-storage')

export function keysIn(store: string): string[] {
  const root = rootOf(store)
  const below = (folder: string): string[] =>
    (unlessGone(() => readdirSync(join(root, folder), { withFileTypes: true })) ?? []).flatMap((entry) =>
      entry.isDirectory() ? below(join(folder, entry.name)) : join(folder, entry.name).replaceAll(sep, '/'),
    )
  return below('').sort()
}

export const objectsIn = (store: string): Map<string, Buffer> =>
  new Map(keysIn(store).map((key) => [key, readFileSync(join(rootOf(store), key))]))

/** Changes a byte of the last record in a batch of a stored log. */
export function damageLog(store: string, key: string, batchIndex = -1): void {
  const bytes = readFileSync(join(rootOf(store), key))
  bytes[[...batches(bytes)].at(batchIndex)!.end - 2]! ^= 1
  writeFileSync(join(rootOf(store), key), bytes)
}

/** A running broker deletes objects at any moment. */
export function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    return undefined
  }
}

export interface Start {
  readonly dataDir: string
  readonly store: string
  readonly layout?: Layout
  readonly load?: string | undefined
  readonly restore?: Partial<RestoreChoices>
  readonly config?: Record<string, string>
}

export type Broker = Awaited<ReturnType<typeof startOn>>

/** Starts a broker, whose `lines` are the warnings of its restore and load. */
export async function startOn({ dataDir, store, layout = 'directory', load, restore, config }: Start) {
  const flags = { ...COMMON, ...storeConfig(store, layout), ...config }
  const backup = await maybeOpenBackup(load, restore && { owner: undefined, acceptsLoss: false, ...restore }, { flags })
  const lines: string[] = []
  const { node, controls, stop } = instrumentedNode(
    createSystem(),
    { ...setUp({ port: 0, dataDir, flags }), backup },
    {
      logger: silentLogger,
      warnings: { ...silentLogger, warn: (text: string) => void lines.push(text) },
      onFatal(error) {
        throw error
      },
    },
  )
  await node.start().catch(async (error: unknown) => {
    await stop()
    throw error
  })
  const servers = formatHostPort(node.listeners[0]!.advertised)
  const part = node.components!.broker!
  return {
    ...controls,
    lines,
    servers,
    stop,
    part,
    connection: connectionTo(part),
    topicIdOf: (name: string) => node.components!.loader.image.topics.byName.get(name)?.id,
    /** Resolves when all that was due has been uploaded or deleted. */
    async settle(): Promise<void> {
      for (let round = 0; round < 2; round++) await part.tiering!.runRound()
    },
    async command(line: string): Promise<string> {
      const { code, stdout, stderr } = await runCommand([...line.split(' '), '-b', servers])
      if (code !== 0) throw new Error(`${line}: ${stderr}`)
      return stdout
    },
  }
}
