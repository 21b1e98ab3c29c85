// Bundles the page of the console. It lies beside the program, compressed, and is read only by a console.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'

const SOURCE = 'src/console/page'
const TARGET = 'dist/program/console'

export async function bundlePage() {
  const { outputFiles } = await build({
    entryPoints: [`${SOURCE}/main.tsx`, `${SOURCE}/styles/page.css`].map((path) => ({ in: path, out: 'page' })),
    outdir: TARGET,
    write: false,
    bundle: true,
    format: 'esm',
    minify: true,
    // Not from tsconfig.json, which the image is built without.
    tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
    banner: { js: '/* Includes Preact, (c) Jason Miller, MIT License. */' },
    logLevel: 'warning',
  })
  const copied = ['index.html', 'icon.svg'].map((path) => ({ path, contents: readFileSync(`${SOURCE}/${path}`) }))
  mkdirSync(TARGET, { recursive: true })
  for (const { path, contents } of [...outputFiles, ...copied])
    writeFileSync(`${TARGET}/${basename(path)}.gz`, gzipSync(contents, { level: 9 }))
}
