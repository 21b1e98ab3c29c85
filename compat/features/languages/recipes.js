// Runs the examples of python.md, junit.md and go.md as they are written.
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { scenario } from '../../lib/runner.js'
import { assertResults, goTest, junit, projectOf, pytest, REPOSITORY, succeed } from './projects.js'

const { PROJECTS } = process.env

function blocksOf(page, language) {
  const text = readFileSync(join(REPOSITORY, 'docs', page), 'utf8')
  return Array.from(text.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms')), ([, code]) => code)
}

const newFolder = () => mkdtempSync(join(PROJECTS, 'recipes-'))

/** Saves the blocks that begin with the name of a file, and returns these names. */
function save(folder, blocks) {
  return blocks.flatMap((code) => {
    const name = /^(?:#|\/\/) (\w+\.\w+)\n/.exec(code)?.[1]
    if (name) writeFileSync(join(folder, name), code)
    return name ?? []
  })
}

/** Each match of `test` in the blocks must have run and passed. */
function assertAllPass(result, blocks, test) {
  assertResults(
    result,
    Array.from(blocks.join('').match(test), () => undefined),
  )
}

function python() {
  const [folder, blocks] = [newFolder(), blocksOf('python.md', 'python')]
  const test = /^(async )?def test_/gm
  const imports = 'import odradek, pytest, pytest_asyncio\nfrom billing import run_async_shop, run_shop\n'
  save(folder, blocks)
  for (const [at, code] of blocks.entries())
    if (code.match(test) && !code.startsWith('#')) writeFileSync(join(folder, `test_${at}.py`), imports + code)
  assertAllPass(pytest([], { COMMITS: 'each' }, folder), blocks, test)
}

function java() {
  const [folder, blocks] = [newFolder(), blocksOf('junit.md', 'java')]
  const application = join(REPOSITORY, 'compat/packages/junit/spring/src/test')
  const sources = [...save(folder, blocks), `${application}/java/shop/Shop.java`]
  cpSync(`${application}/resources`, join(folder, 'classes'), { recursive: true })
  succeed(folder, ['javac', '-proc:none', '-cp', `${projectOf('java')}/jars/*`, '-d', 'classes', ...sources])
  assertAllPass(junit(['OrdersTest', 'shop.BillingTest'], {}, folder), blocks, /@Test\b/g)
}

function go() {
  const [folder, blocks] = [newFolder(), blocksOf('go.md', 'go')]
  for (const name of ['go.mod', 'go.sum', 'billing.go']) cpSync(join(projectOf('go'), name), join(folder, name))
  // The executable takes the place of the tarball, whose install compat/packages/install checks.
  const install = blocksOf('go.md', 'sh')[0].replace(/^.*\.tgz.*$/m, '')
  succeed(folder, ['bash', '-ec', install.replaceAll('CLONE', '"$CLONE"')], { CLONE: REPOSITORY })
  save(folder, blocks)
  succeed(folder, ['go', 'test', '-vet=off', '-c', '-o', 'shop.test'])
  assertAllPass(goTest('.', { COMMITS: 'each' }, folder), blocks, /^func Test(?!Main)/gm)
  assertServesOthers(folder)
}

/** The install must affect neither an image build nor a module that imports this one. */
function assertServesOthers(module) {
  const [image, user] = [newFolder(), newFolder()]
  for (const name of ['go.mod', 'go.sum']) cpSync(join(module, name), join(image, name))
  succeed(image, ['go', 'mod', 'download'])
  writeFileSync(join(user, 'go.mod'), `module user\ngo 1.26.0\nrequire shop v0.0.0\nreplace shop => ${module}\n`)
  writeFileSync(join(user, 'user.go'), 'package user\nimport _ "shop"\n')
  succeed(user, ['go', 'mod', 'tidy'])
}

export function addRecipeScenarios() {
  for (const [language, follow] of Object.entries({ Python: python, Java: java, Go: go }))
    scenario(`${language}: today's recipes`, follow)
}
