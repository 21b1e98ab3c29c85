import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { livePaths } from '../../../live-paths.ts'
import { QUICK_TIERING } from '../../../soak/tiering.ts'
import { temporaryDir } from '../../../temporary-dir.ts'
import { start } from '../../../tools/controls/setup.ts'
import { until } from '../../../until.ts'
import { runCommand, wordsOf } from '../command.ts'

const FIRST_SEGMENT = `${'0'.repeat(20)}.log`

t.test(
  'storage give-up --partition gives up the losses of that partition alone, and only with --execute',
  async (t) => {
    const dir = temporaryDir()
    const [dataDir, store] = [join(dir, 'data'), join(dir, 'store')]
    const cold = { partitions: 2, config: { 'remote.storage.enable': true, 'local.retention.ms': 1 } }
    const { broker } = await start(t, { cold }, { dataDir, tieredStorage: store, config: QUICK_TIERING })
    const odradek = (line: string) => runCommand([...wordsOf(line), '-b', broker.bootstrapServers])
    for (const partition of [0, 1]) {
      await broker.produce('cold', [{ value: 'lost', partition }])
      await until(() => !existsSync(join(dataDir, `cold-${partition}`, FIRST_SEGMENT)))
    }
    for (const file of livePaths(store)) if (file.endsWith('.log')) rmSync(join(store, file))
    const lossesOf = async (flags: string) => {
      const { code, stdout, stderr } = await odradek(`storage give-up cold ${flags}`)
      t.equal(code, 0, stderr)
      return [...stdout.matchAll(/^(cold-\d) .*; (.*)$/gm)].map(([, partition, fate]) => `${partition}: ${fate}`).sort()
    }

    t.same(await lossesOf('--partition 1'), ['cold-1: no broker has a copy'])
    t.same(await lossesOf(''), ['cold-0: no broker has a copy', 'cold-1: no broker has a copy'])
    t.same(await lossesOf('--partition 1 --execute'), ['cold-1: given up'])
    t.same(await lossesOf(''), ['cold-0: no broker has a copy'])
    await broker.produce('cold', [{ value: 'new', partition: 1 }])
    t.has(await odradek('consume cold:1 --exit'), { code: 0, stdout: 'new\n' })
    t.has(await odradek('storage give-up cold --partition 2 --execute'), {
      code: 1,
      stderr: 'odradek: There is no tiered partition cold-2.\n',
    })
  },
)
