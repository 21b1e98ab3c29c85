import t from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import { ReplacedFiles } from '../../../src/log/dirs/replaced-files.ts'
import { failOn, threeSegments } from '../world.ts'

t.test('the records of a replaced file are set aside, unless the new file has them all', async (t) => {
  const cases: [name: string, replace: (old: Buffer) => Buffer | undefined, isSaved: boolean][] = [
    ['removed', () => undefined, true],
    ['shorter', (old) => old.subarray(0, -1), true],
    ['different', (old) => Buffer.from(old).fill(1, old.length - 1), true],
    ['equal', (old) => old, false],
    ['longer', (old) => Buffer.concat([old, old]), false],
  ]
  for (const [name, replace, isSaved] of cases) {
    const { log, disk, environment } = await threeSegments()
    const { path } = log.segments[2]!
    const old = disk.peek(path)
    const next = replace(old)
    if (next) disk.replaceFile(path, next)
    else disk.remove(path)
    environment.files.hasLostName = (file) => file === path
    t.ok(new ReplacedFiles(environment, () => [log].values()).find([], 'due').has(log), name)
    const saved = environment.setAside
      .list()
      .map(({ start, end, dir }) => [start, end, disk.peek(`${dir}/${disk.list(dir)[0]!.name}`).equals(old)])
    t.same(saved, isSaved ? [[6, 9, true]] : [], name)
  }
})

t.test('a replaced file is reported even if its records cannot be set aside', async (t) => {
  const { log, disk, environment } = await threeSegments()
  disk.remove(log.segments[2]!.path)
  environment.files.hasLostName = () => true
  failOn(disk, 'makeDir', /./, 'EIO')
  const logger = { ...silentLogger }
  const errors = t.capture(logger, 'error')
  t.ok(new ReplacedFiles({ ...environment, logger }, () => [log].values()).find([], 'due').has(log))
  t.match(errors(), [{ args: [/^cannot save the records/, { reason: 'makeDir: EIO' }] }])
})
