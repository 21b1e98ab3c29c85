// Turns the TypeScript files that have changed into JavaScript in dist/. `npm run check` checks the types.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { transform } from 'esbuild'
import { filesIn, modifiedMs } from './freshness.js'

/** The folders that the package is made of. */
export const PACKAGED = ['protocol', 'src']
const FOLDERS = [...PACKAGED, 'test', 'bench']
const RELATIVE_IMPORT = /((?:\bfrom |\bimport |\bimport\()"\.[^"]*)\.ts"/g

const outputOf = (source) => `dist/${source.slice(0, -'.ts'.length)}.js`

export async function compile(folders = FOLDERS) {
  const sources = folders.flatMap(filesIn).filter((file) => file.endsWith('.ts'))
  await Promise.all(sources.filter((source) => modifiedMs(source) >= modifiedMs(outputOf(source))).map(compileFile))
  for (const output of FOLDERS.flatMap((folder) => filesIn(`dist/${folder}`))) {
    if (!existsSync(output.replace(/^dist\/(.*)\.js(\.map)?$/, '$1.ts'))) rmSync(output)
  }
}

/**
 * Compiles the text of a source file. `npm run planted-bugs` calls this for the files in which it inserts a bug.
 * @public
 */
export async function toJavaScript(text, source) {
  const { code, map } = await transform(text, {
    loader: 'ts',
    target: 'node20',
    sourcefile: `${'../'.repeat(source.split('/').length)}${source}`,
    sourcemap: true,
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  })
  return { code: code.replace(RELATIVE_IMPORT, '$1.js"'), map }
}

async function compileFile(source) {
  const output = outputOf(source)
  const { code, map } = await toJavaScript(readFileSync(source, 'utf8'), source)
  mkdirSync(dirname(output), { recursive: true })
  writeFileSync(`${output}.map`, map)
  const mapName = `${output.slice(output.lastIndexOf('/') + 1)}.map`
  writeFileSync(output, `${code}//# sourceMappingURL=${mapName}\n`)
}
