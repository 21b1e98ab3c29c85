import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'

const skip = spawnSync('git', ['--version']).status !== 0 && 'Git is not installed'
const PRINT = "import('./scripts/build-version.js').then(({ sourceVersion }) => console.log(sourceVersion()))"
const env = { ...process.env, GIT_COMMITTER_DATE: '2030-01-02T05:04:05+02:00' }

const versionIn = (cwd: string) => execFileSync(process.execPath, ['-e', PRINT], { cwd, encoding: 'utf8' }).trim()
const git = (cwd: string, ...args: string[]) =>
  execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd, env, encoding: 'utf8' })

t.test('the version of a build follows from its sources', { skip }, async (t) => {
  const root = t.testdir({ 'package.json': '{ "version": "1.2.3", "type": "module" }', src: { 'a.ts': '1' } })
  mkdirSync(join(root, 'scripts'))
  for (const name of ['build-version.js', 'freshness.js']) cpSync(`scripts/${name}`, join(root, 'scripts', name))
  const withChange = (file: string, content: string) => {
    writeFileSync(join(root, file), content)
    return versionIn(root)
  }

  const withoutGit = versionIn(root)
  t.match(withoutGit, /^1\.2\.3\+src[\da-f]{8}$/, 'the commit of a surrounding repository is not named')
  t.not(withChange('src/a.ts', '2'), withoutGit)
  t.equal(withChange('src/a.ts', '1'), withoutGit)

  git(root, 'init', '-q')
  t.equal(versionIn(root), withoutGit, 'a repository without a commit')
  git(root, 'add', '.')
  for (const subject of ['First', 'Second']) git(root, 'commit', '-q', '--no-gpg-sign', '--allow-empty', '-m', subject)
  const committed = `1.2.3+20300102030405.g${git(root, 'rev-parse', 'HEAD').slice(0, 8)}`
  t.equal(versionIn(root), committed)
  git(root, 'clone', '-q', '--depth=1', pathToFileURL(root).href, 'shallow')
  t.equal(versionIn(join(root, 'shallow')), committed, 'a shallow clone')
  t.equal(withChange('notes.txt', ''), committed, 'a file outside the program')

  const dirty = [withChange('src/a.ts', '2'), withChange('src/a.ts', '3')]
  t.equal(withChange('src/a.ts', '1'), committed)
  dirty.push(withChange('src/new.ts', ''))
  t.equal(new Set(dirty).size, 3, 'each change has its own version')
  for (const version of dirty) t.equal(version.slice(0, -8), `${committed}.dirty`)
})
