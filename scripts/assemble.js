// Assembles the .wat files. The results are committed, so that a build needs no assembler.
import { readFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import wabt from 'wabt'

/** The path of each module without its extension, and what the module does. */
const MODULES = {
  'protocol/compression/block-decoders': 'decodes LZ4 and snappy blocks',
  'protocol/crc32c-folding': 'reduces a buffer to fewer bytes that have the same CRC-32C',
}

for (const [path, purpose] of Object.entries(MODULES)) {
  const parsed = (await wabt()).parseWat(`${path}.wat`, readFileSync(`${path}.wat`, 'utf8'))
  parsed.validate()
  const lines = Buffer.from(parsed.toBinary({}).buffer)
    .toString('base64')
    .match(/.{1,116}/g)
  const name = basename(path)
  const text = `// The encoded WebAssembly module that ${purpose}.
// \`npm run assemble\` generates this file from ${name}.wat.
export const ${name.toUpperCase().replaceAll('-', '_')}: string = \`
${lines.join('\n')}\`
`
  if (!process.argv.includes('--check')) writeFileSync(`${path}.ts`, text)
  else if (readFileSync(`${path}.ts`, 'utf8') !== text) throw new Error(`${path}.ts is outdated: npm run assemble`)
}
