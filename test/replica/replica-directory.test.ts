import t from 'tap'
import { DIRECTORY } from '../../src/metadata/directory-id.ts'
import { whyAbsent } from '../../src/replica/replica-directory.ts'

t.test('while a log directory is offline, only a replica that cannot be in it gets an empty log', async (t) => {
  const logs = {
    dirs: [
      { id: 'a', isOnline: true },
      { id: 'b', isOnline: false },
    ],
    config: {},
  }
  const cases: [directories: string[], ifNew: boolean, ifOld: boolean][] = [
    [['a'], true, true],
    [['b'], false, false],
    [[DIRECTORY.UNASSIGNED], true, false],
    [[DIRECTORY.MIGRATING], true, false],
    [[], true, false],
  ]
  for (const [directories, ...expected] of cases) {
    const isCreated = (isOld: boolean) =>
      whyAbsent({ replicas: [1], leader: 1, directories } as never, 1, logs as never, isOld) === undefined
    t.strictSame([false, true].map(isCreated), expected)
  }
})
