// Bundles the page of the console. Its files are stored compressed beside the program, and only a console reads them.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'

const SOURCE = 'src/tools/console/page'
const TARGET = 'dist/program/console'

export async function bundlePage() {
  const { outputFiles, metafile } = await build({
    entryPoints: [`${SOURCE}/main.tsx`, `${SOURCE}/styles/page.css`].map((path) => ({ in: path, out: 'page' })),
    outdir: TARGET,
    write: false,
    bundle: true,
    format: 'esm',
    minify: true,
    // These options repeat tsconfig.json, since the Docker image is built without that file.
    tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
    banner: {
      js: '/* Includes Preact, (c) Jason Miller; dagre, (c) Chris Pettitt; and Panzoom, (c) Timmy Willison. All have the MIT License. */',
    },
    logLevel: 'warning',
    metafile: true,
  })
  const copied = ['index.html', 'icon.svg'].map((path) => ({ path, contents: readFileSync(`${SOURCE}/${path}`) }))
  mkdirSync(TARGET, { recursive: true })
  for (const { path, contents } of [...outputFiles, ...copied])
    writeFileSync(`${TARGET}/${basename(path)}.gz`, gzipSync(contents, { level: 9 }))
  return { metafile }
}
