import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ErrorCode } from '../protocol/errors.ts'
import { startBroker } from '../src/entry/library/start-broker.ts'
import { startCluster } from '../src/entry/library/start-cluster.ts'
import { runCommand } from './entry/cli/command.ts'
import { contentOf } from './node/recovery/mishaps.ts'
import { loadedLines } from './released/loaded.ts'
import { Reader } from './released/reader.ts'
import { RELEASES, readReleaseFile, storedState } from './released/releases.ts'
import { stateOf } from './released/state.ts'
import { QUICK_TIERING } from './soak/tiering.ts'

// Tests that the broker can still serve data written by earlier releases. The fixtures are archived data directories,
// in one folder per release.

/** The data that the test expects to find in each data directory that a release has written. */
interface Expected {
  /** The records of each partition in the order of their offsets, keyed by `topic-partition`. */
  readonly topics: Readonly<
    Record<string, (readonly [key: string, value: string | null, n: string, timestamp: string])[]>
  >
  /**
   * The records that a read_committed consumer must get, by topic. These single-partition topics are the fixtures for
   * transactions, compaction and truncation.
   */
  readonly committed?: Readonly<Record<string, (readonly [offset: number, key: string, value: string])[]>>
  /** The committed offsets for the partitions of the topic `orders`, keyed by group id. */
  readonly groups: Readonly<Record<string, readonly number[]>>
  /**
   * The config values that each topic must have, keyed by topic and then by config name. Configs that are not listed
   * here are not checked.
   */
  readonly configs: Readonly<Record<string, Readonly<Record<string, string>>>>
}

/**
 * The level of metadata.version with which an earlier release formatted its directories, keyed by the release's commit.
 * Releases that used the current level are not listed.
 */
const METADATA_VERSIONS: Readonly<Record<string, number>> = { '91ba7a0': 30, '296460b': 30 }
const CURRENT_METADATA_VERSION = 33
/** The archive with the output of `odradek dump`. All other archives hold data directories. */
const DUMP = 'dump.tar.gz'
/** The archive with a data directory and its tiered store. */
const TIERED = 'tiered.tar.gz'

/** Unpacks an archive of a release for the duration of a test, and returns the directory that was in it. */
function unpack(t: Test, folder: string, archive: string): string {
  const home = mkdtempSync(join(tmpdir(), 'odradek-released-'))
  t.teardown(() => rmSync(home, { recursive: true, force: true }))
  execFileSync('tar', ['-xzf', join(folder, archive), '-C', home])
  return join(home, archive.replace('.tar.gz', ''))
}

/** Starts a cluster if `dataDir` contains `node-N` folders, and a single broker otherwise. */
async function start(dataDir: string, schemaRegistry: boolean) {
  const nodes = readdirSync(dataDir).filter((name) => /^node-\d+$/.test(name)).length
  if (nodes === 0) return startBroker({ dataDir, schemaRegistry })
  const cluster = await startCluster({ dataDir, schemaRegistry, brokers: nodes })
  return { port: cluster.node(1).port, schemaRegistryUrl: cluster.schemaRegistryUrl, stop: () => cluster.stop() }
}

async function checkContents(t: Test, reader: Reader, expected: Expected, run: string): Promise<void> {
  for (const [name, records] of Object.entries(expected.topics)) {
    const dash = name.lastIndexOf('-')
    const found = await reader.records(name.slice(0, dash), Number(name.slice(dash + 1)))
    const rows = found.map(({ key, value, headers, timestamp }) => [
      String(key),
      value && String(value),
      String(headers[0]?.value),
      String(timestamp),
    ])
    t.strictSame(rows, records, `${name}, ${run}`)
  }
  for (const [topic, records] of Object.entries(expected.committed ?? {})) {
    const rows = (await reader.records(topic, 0)).map(({ offset, key, value }) => [offset, String(key), String(value)])
    t.strictSame(rows, records, `committed records of ${topic}, ${run}`)
  }
  for (const [group, offsets] of Object.entries(expected.groups))
    t.strictSame(await reader.offsets(group, 'orders', [...offsets.keys()]), offsets, `${group}, ${run}`)
  for (const [topic, configs] of Object.entries(expected.configs))
    t.match(await reader.configs(topic), configs, `configuration of ${topic}, ${run}`)
}

/**
 * Enables the KIP-848 consumer protocol with the command given in docs/groups.md, and joins `groupId` using that
 * protocol. An earlier release stored this group as a classic group, so the join converts it.
 */
async function switchConsumerProtocolOn(t: Test, port: number, release: string, groupId: string): Promise<void> {
  const reader = new Reader(port)
  const features = (...args: string[]) => runCommand(['features', ...args, '-b', `localhost:${port}`])
  const { stdout: levels } = await features('list')
  const level = METADATA_VERSIONS[release] ?? CURRENT_METADATA_VERSION
  t.match(levels, new RegExp(`^metadata\\.version +${level} `, 'm'), 'the cluster keeps its level')
  if (/^group\.version +0 /m.test(levels)) t.equal(await reader.visit(groupId), ErrorCode.UNSUPPORTED_VERSION)
  t.match(await features('set', 'group.version=1'), { code: 0, stdout: 'Feature group.version is at level 1.\n' })
  let code = await reader.visit(groupId)
  // Retry the join, because in a cluster the new feature level may take a moment to reach the group coordinator.
  while (code === ErrorCode.UNSUPPORTED_VERSION) code = await reader.visit(groupId)
  t.equal(code, ErrorCode.NONE)
}

t.ok(RELEASES.size > 0, 'there are data directories of a release')

for (const [release, folder] of RELEASES) {
  for (const archive of readdirSync(folder).filter(
    (name) => name.endsWith('.tar.gz') && ![DUMP, TIERED].includes(name),
  )) {
    t.test(
      `the current broker serves all data in a data directory written by release ${release} (${archive})`,
      async (t) => {
        const expected = JSON.parse(readReleaseFile(folder, 'expected.json')) as Expected
        const state = storedState(folder)
        const dataDir = unpack(t, folder, archive)
        for (const run of ['first start', 'second start']) {
          const { port, schemaRegistryUrl, stop } = await start(dataDir, state.length > 0)
          t.teardown(stop)
          await checkContents(t, new Reader(port), expected, run)
          if (schemaRegistryUrl !== undefined)
            t.strictSame((await stateOf(new Reader(port), schemaRegistryUrl)).sort(), state, `state.txt, ${run}`)
          if (run === 'first start') await switchConsumerProtocolOn(t, port, release, Object.keys(expected.groups)[0]!)
          else t.match((await runCommand(['scrub', '-b', `localhost:${port}`])).stdout, /^Checked .*: no damage/m)
          await stop()
        }
      },
    )
  }
}

for (const [release, folder] of RELEASES) {
  t.test(`the data of release ${release} opens after a start with a missing log directory was refused`, async (t) => {
    const dataDir = unpack(t, folder, 'clean.tar.gz')
    const [late, before] = [`${dataDir}-late`, contentOf(dataDir)]
    for (const dirs of [
      [late, dataDir],
      [dataDir, late],
    ]) {
      await t.rejects(startBroker({ config: { 'log.dirs': dirs.join() } }), /is empty, while .* mount its disk/)
      mkdirSync(late, { recursive: true })
    }
    t.strictSame([contentOf(dataDir), contentOf(late)], [before, []])
    await using broker = await startBroker({ dataDir })
    const expected = JSON.parse(readReleaseFile(folder, 'expected.json')) as Expected
    await checkContents(t, new Reader(broker.port), expected, 'after the refusal')
  })
}

for (const [release, folder] of [...RELEASES].filter(([, folder]) => existsSync(join(folder, DUMP)))) {
  t.test(`a dump of release ${release} loads with its records, committed offsets and schemas`, async (t) => {
    const broker = await startBroker({ load: unpack(t, folder, DUMP), schemaRegistry: true })
    t.teardown(() => broker.stop())
    const expected = readReleaseFile(folder, 'dump.txt').trim().split('\n')
    t.strictSame(await loadedLines(new Reader(broker.port), broker.schemaRegistryUrl!), expected)
  })
}

for (const [release, folder] of [...RELEASES].filter(([, folder]) => existsSync(join(folder, TIERED)))) {
  t.test(`a tiered topic of release ${release} is served whole, from its store and its disk`, async (t) => {
    const home = unpack(t, folder, TIERED)
    const expected = Array.from({ length: 4000 }, (_, index) => String(index + 1).padStart(1000, '0'))
    for (const run of ['first start', 'second start']) {
      const broker = await startBroker({ dataDir: join(home, 'data'), tieredStorage: join(home, 'store') })
      t.teardown(() => broker.stop())
      const records = await broker.waitForMessages('events', expected.length)
      t.strictSame(
        records.map(({ value }) => String(value)),
        expected,
        run,
      )
      await broker.stop()
    }
  })

  t.test(`the store of release ${release} is restored without its disk`, async (t) => {
    const home = unpack(t, folder, TIERED)
    const tieredStorage = join(home, 'store')
    // The store ends where the only local segment begins.
    const local = readdirSync(join(home, 'data', 'events-0')).find((name) => name.endsWith('.log'))!
    const broker = await startBroker({ tieredStorage, restore: true, config: QUICK_TIERING, logLevel: 'error' })
    t.teardown(() => broker.stop())
    const numbers = (await broker.messages('events')).map(({ value }) => Number(value))
    t.strictSame(
      numbers,
      Array.from({ length: Number.parseInt(local, 10) }, (_, index) => index + 1),
    )
  })
}
