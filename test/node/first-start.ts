import { createSystem } from '../../src/base/system/create-system.ts'
import { type StartOptions, setUp } from '../../src/node/config/options.ts'
import { needsFormat } from '../../src/node/storage/first-start.ts'
import { formatStorage, newUuid } from '../../src/node/storage/format-storage.ts'

/** Formats the directories of a node if `odradek start` would ask for that. */
export function maybeFormat(options: StartOptions): void {
  const [system, setup] = [createSystem(), setUp(options)]
  if (!needsFormat(system.disk, setup)) return
  const clusterId = setup.freshClusterId ?? newUuid(system)
  formatStorage(system, {
    config: setup.config.values,
    clusterId,
    firstVoters: { kind: 'none' },
    ignoreFormatted: false,
  })
}

/** Formats the directory of node 1 as that of a sole voter, unless it is in use. */
export const formatOnce = (dataDir: string): void =>
  maybeFormat({ dataDir, flags: { 'odradek.profile': 'production' } })

/** Returns the flags that start a single production broker on a directory, which is formatted if it is new. */
export function inProduction(dataDir: string): string[] {
  formatOnce(dataDir)
  return ['--profile', 'production', '--data-dir', dataDir]
}
