import t from 'tap'
import { Section, shellBlocks, stoppingBlocks } from './page.ts'

t.test('in each block of docs/changes.md, a command that fails keeps the next ones from running', async (t) => {
  for (const block of shellBlocks())
    t.same(
      block.slice(0, -1).filter((line) => !line.endsWith(' &&')),
      [],
      block[0]!,
    )
  t.ok(stoppingBlocks().length >= 3)
  for (const [first] of stoppingBlocks()) t.match(first, /^odradek .* &&$/, 'a check comes before the stop')
})

t.test('the settings that the soak takes from docs/cluster.md are found, also behind a comment', async (t) => {
  t.ok(new Section('Several processes', 'cluster.md').next('properties').includes('process.roles=broker,controller'))
  const systemd = new Section('Running as a systemd service', 'cluster.md')
  t.ok(systemd.next('properties').includes('log.dirs=/var/lib/odradek'))
  systemd.next('sh')
  systemd.end()
})
