// `npm run release`: makes what users install, from the files of this clone. Nothing is published or pushed.
// dist/release gets the tarball, which needs no build and has no scripts, and the wheel for Python. The branch
// `release` gets the files of the tarball. dist/wheel gets the wheel again with the version of the build: pip replaces
// no wheel by one of the same version, and PyPI takes no version that names a commit. dist/tarball gets the
// tarball again with that version in its name, since Yarn 1 caches a file by its path.
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve, sep } from 'node:path'
import './build.js'
import { builtVersion } from './build-version.js'
import { repositoryUrl } from './repository.js'
import { runScript } from './run-script.js'
import { buildWheel } from './wheel.js'

const OUT = resolve('dist/release')
const BUILD_WHEEL = resolve('dist/wheel')
const BUILD_TARBALL = resolve('dist/tarball')
const STAGE = join(OUT, 'package')
const BRANCH = 'refs/heads/release'

const manifest = JSON.parse(readFileSync('package.json', 'utf8'))

mkdirSync(OUT, { recursive: true })
// The folder also has the files of `npm run executable`, which stay.
for (const name of readdirSync(OUT))
  if (/^(package|index|odradek-.*\.(tgz|whl))$/.test(name)) rmSync(join(OUT, name), { recursive: true })
stage()
const tarball = pack()
console.log(tarball)
console.log(copyForYarn(tarball))
console.log(buildWheel(OUT))
rmSync(BUILD_WHEEL, { recursive: true, force: true })
console.log(buildWheel(BUILD_WHEEL, builtVersion()))
if (existsSync('.git')) console.log(`branch release: ${commit()}`)
rmSync(STAGE, { recursive: true })

function stage() {
  mkdirSync(STAGE, { recursive: true })
  // The compile cache fits only this machine's Node, and an example has node_modules if it was tried in the clone.
  const filter = (file) =>
    !/\.cache$|node_modules$/.test(file) && !manifest.files.includes(`!${file.replaceAll(sep, '/')}`)
  for (const file of manifest.files)
    if (!file.startsWith('!')) cpSync(file, join(STAGE, file), { recursive: true, filter })
  const { scripts, devDependencies, private: isPrivate, ...released } = manifest
  // npm refuses a package from a workflow unless the package names the repository of that workflow.
  if (repositoryUrl !== undefined) released.repository = { type: 'git', url: `git+${repositoryUrl}.git` }
  writeFileSync(join(STAGE, 'package.json'), `${JSON.stringify(released, null, 2)}\n`)
}

/** Returns the path of the tarball. */
function pack() {
  const name = runScript('npm', ['pack', '--silent', '--pack-destination', '..'], {
    cwd: STAGE,
    encoding: 'utf8',
  })
  return join(OUT, name.trim())
}

function copyForYarn(file) {
  const copy = join(BUILD_TARBALL, `odradek-${builtVersion()}.tgz`)
  rmSync(BUILD_TARBALL, { recursive: true, force: true })
  cpSync(file, copy)
  return copy
}

/** Commits the staged files to the branch, without touching the index or the files of the clone. Returns the commit. */
function commit() {
  const index = join(OUT, 'index')
  const git = (args, env) =>
    execFileSync('git', args, { encoding: 'utf8', env: { ...process.env, GIT_INDEX_FILE: index, ...env } }).trim()
  const staged = ['--git-dir', git(['rev-parse', '--absolute-git-dir']), '--work-tree', STAGE, '-C', STAGE]
  git([...staged, 'add', '--all', '--force'])
  git([...staged, 'update-index', '--chmod=+x', manifest.bin.odradek])
  const tree = git(['write-tree'])
  rmSync(index)

  // Lock files name commits of this branch, so each release keeps the earlier releases as its ancestors.
  const refs = git(['for-each-ref', '--format=%(objectname) %(tree)', BRANCH, 'refs/remotes/origin/release'])
  const earlier = [...new Set(refs.split('\n').filter(Boolean))].map((line) => line.split(' '))
  const [source, name, email] = git(['log', '-1', '--format=%h%n%cn%n%ce']).split('\n')
  const identity = {
    GIT_AUTHOR_NAME: name,
    GIT_AUTHOR_EMAIL: email,
    GIT_COMMITTER_NAME: name,
    GIT_COMMITTER_EMAIL: email,
  }
  const parents = earlier.flatMap(([id]) => ['-p', id])
  const id =
    earlier.length === 1 && earlier[0][1] === tree
      ? earlier[0][0]
      : git(['commit-tree', tree, ...parents, '-m', `Release ${manifest.version}, built from ${source}`], identity)
  git(['update-ref', BRANCH, id])
  return id
}
