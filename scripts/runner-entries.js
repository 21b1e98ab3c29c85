// Writes the modules `odradek/vitest` and the like to dist/runners. Each hands its runner to src/entry/runners. Their
// types are written here, since they refer to packages that only the user's project has.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'

/** `testOf` gives the type of the runner's `test`, for the type of its context. */
const RUNNERS = {
  vitest: {
    module: 'vitest',
    isEsmOnly: true,
    testOf: (context) => `Runner.TestAPI<${context}>`,
  },
  jest: {
    module: '@jest/globals',
    hasOwnTypes: true,
    testOf: (context) => `Fixtures.JestTest<${context}>`,
  },
  'node-test': {
    module: 'node:test',
    testOf: (context) => `Fixtures.NodeTest<Runner.TestContext & ${context}, Runner.TestOptions>`,
  },
  tap: {
    module: 'tap',
    // Its builds for `import` and `require` have separate hooks.
    isDual: true,
    testOf: (context) => `Fixtures.NodeTest<Runner.Test & ${context}, Runner.TestOpts, unknown>`,
  },
  playwright: {
    module: '@playwright/test',
    testOf: (context) =>
      `Runner.TestType<Runner.PlaywrightTestArgs & Runner.PlaywrightTestOptions & ${context}, ` +
      `Runner.PlaywrightWorkerArgs & Runner.PlaywrightWorkerOptions & ${context}>`,
  },
}

/**
 * The first signature knows the URLs of the options that are given. The next two match no call: with four signatures,
 * TypeScript 5 prints only the error of the last one.
 */
function signaturesOf(kind, testOf) {
  const name = kind.toLowerCase()
  const contextOf = (running) => `Fixtures.${kind}Context<${running}, GroupId, Fixtures.InstancesOf<Services>>`
  const signature = (parameters, options, running) =>
    `/** Returns the runner's \`test\`, whose tests share a ${name} and its services. */
export declare function with${kind}<${parameters}GroupId extends string = never, Instances = Record<GroupId, unknown>, Services = Record<GroupId, unknown>>(
  ${options} & Fixtures.FixtureOptions<${running}, GroupId, Instances> & Fixtures.Inferring<Services>,
): ${testOf(contextOf(running))} & Fixtures.ForHooks<${contextOf(running)}>;
`
  const [options, running] = [`Odradek.${kind}Options`, `Odradek.Running${kind}`]
  const names = `Name extends keyof ${options} | keyof Fixtures.FixtureOptions<never> = never, `
  return (
    signature(names, `options: ${options} & Giving<Name>`, `${running} & Given<Name>`) +
    `export declare function with${kind}(options: never): unknown;\n`.repeat(2) +
    signature('', `options?: ${options}`, running)
  )
}

const typesOf = ({ module, hasOwnTypes, testOf }) =>
  `${hasOwnTypes ? '' : `import type * as Runner from '${module}';\n`}import type * as Odradek from '../types/index.cjs';
import type { Given, Giving } from '../types/entry/library/common.cjs';
import type * as Fixtures from '../types/entry/runners/fixture-types.cjs';
${signaturesOf('Broker', testOf)}${signaturesOf('Cluster', testOf)}`

export function writeRunnerEntries() {
  rmSync('dist/runners', { recursive: true, force: true })
  mkdirSync('dist/runners')
  for (const [name, runner] of Object.entries(RUNNERS)) {
    const write = (extension, text) => writeFileSync(`dist/runners/${name}.${extension}`, text)
    const fixtures = `const { withBroker, withCluster } = library[Symbol.for('odradek.fixtures')]('${name}', runner)\n`
    write('d.ts', typesOf(runner))
    // An import of a CommonJS file does not give its `module.exports` in every runner.
    const load = "const library = createRequire(import.meta.url)('../index.cjs')"
    const imports = `import { createRequire } from 'node:module'\nimport * as runner from '${runner.module}'\n`
    write(
      'mjs',
      runner.isEsmOnly || runner.isDual ? `${imports}${load}\nexport ${fixtures}` : `export * from './${name}.cjs'\n`,
    )
    if (runner.isEsmOnly) continue
    write('d.cts', typesOf(runner))
    const requires = `const library = require('../index.cjs')\nconst runner = require('${runner.module}')\n`
    write('cjs', `${requires}${fixtures}module.exports = { withBroker, withCluster }\n`)
  }
}
