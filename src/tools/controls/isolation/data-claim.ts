import { isInternalTopic } from '../../../api/internal-topics.ts'
import type { Disk } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import { isTemporary } from '../../../base/system/temporary-directory.ts'
import { LOG_SUFFIX, offsetOfFile, parseDirName } from '../../../log/file-names.ts'
import { REMOTE_METADATA_TOPIC } from '../../../metadata/topic-names.ts'

const MARKER_FILE = 'created-by-a-test-fixture'

const isOfBroker = (topic: string): boolean =>
  isInternalTopic(topic) || topic === REMOTE_METADATA_TOPIC || topic === '__cluster_metadata'

type Origin = 'new' | 'has records' | 'may be emptied'

/** Keeps a fixture from emptying a data directory that has someone's records. Create it before the nodes start. */
export class DataClaim {
  readonly #disk: Disk
  #origins: (readonly [dir: string, origin: Origin])[]

  constructor(disk: Disk, dirs: readonly string[]) {
    this.#disk = disk
    this.#origins = dirs.filter((dir) => !isTemporary(dir)).map((dir) => [dir, originOf(disk, dir)])
  }

  /** Marks the directories that this start has created as those of a fixture. @throws RangeError */
  claim(): void {
    const [used] = this.#origins.find(([, origin]) => origin === 'has records') ?? []
    if (used !== undefined)
      throw new RangeError(
        `the data directory ${used} has records, and no fixture has created it. The fixture would remove them between tests: ` +
          'leave out the data directory, or delete it if it is scratch. To begin each test with these records, run odradek dump, and use the option load',
      )
    for (const [dir, origin] of this.#origins)
      if (origin === 'new' && this.#disk.exists(dir))
        this.#disk.replaceFile(fileIn(dir, MARKER_FILE), '', { sync: true })
    this.#origins = []
  }
}

function originOf(disk: Disk, dir: string): Origin {
  if (!disk.stat(dir)?.isDirectory) return 'new'
  if (disk.exists(fileIn(dir, MARKER_FILE))) return 'may be emptied'
  const logs = disk.list(dir).flatMap(({ name, isDirectory }) => {
    const topic = isDirectory ? parseDirName(name)?.topic : undefined
    return topic === undefined ? [] : { topic, path: fileIn(dir, name) }
  })
  if (logs.length === 0) return 'new'
  // The records of `_schemas` count, since a reset deletes them.
  return logs.some(({ topic, path }) => !isOfBroker(topic) && wasWritten(disk, path)) ? 'has records' : 'may be emptied'
}

/** An empty segment past offset 0 counts too, since the records before it may be in tiered storage. */
const wasWritten = (disk: Disk, log: string): boolean =>
  disk
    .list(log)
    .some(
      ({ name }) => name.endsWith(LOG_SUFFIX) && (offsetOfFile(name) !== 0 || disk.stat(fileIn(log, name))?.size !== 0),
    )
