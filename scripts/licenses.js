// Collects the licences of the packages whose code is in the bundles.
import { readdirSync, readFileSync } from 'node:fs'

const PACKAGE_FOLDER = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/
const LICENSE_FILE = /^((mit-)?licen[cs]e|notice|copying)/i
const COMMENT = /(?:^\/\/.*\n)+|^\/\*[\s\S]*?\*\//gm
/** The words with which the MIT, BSD and Apache licences begin. */
const GRANT = /Permission is hereby granted|Redistribution and use|Licensed under/
const RULE = '='.repeat(80)

/**
 * Returns one text with the name, version and licence of each bundled package.
 * @param metafiles what esbuild reports about the bundles
 */
export function licensesOf(metafiles) {
  const files = metafiles.flatMap(({ outputs }) => Object.values(outputs).flatMap(({ inputs }) => Object.keys(inputs)))
  const folders = new Set(files.flatMap((file) => PACKAGE_FOLDER.exec(file) ?? []))
  const sections = [...folders].map((folder) => {
    const { name, version, license } = JSON.parse(read(`${folder}/package.json`))
    const bundled = files.filter((file) => file.startsWith(`${folder}/`))
    const texts = licenseTexts(folder, bundled)
    if (texts.length === 0) throw new Error(`${name} has no licence text, so it must not be bundled`)
    return `${RULE}\n${name} ${version}: ${license}\n${RULE}\n\n${texts.join('\n\n')}\n`
  })
  return ['Odradek contains code of the following packages.\n', ...new Set(sections.sort())].join('\n')
}

/** Returns the licence files of a package, and the licences in comments of its bundled files, which cover borrowed code. */
function licenseTexts(folder, bundled) {
  const names = readdirSync(folder).filter((name) => LICENSE_FILE.test(name))
  const comments = bundled.flatMap((file) => read(file).match(COMMENT) ?? []).filter((text) => GRANT.test(text))
  const texts = [...names.sort().map((name) => read(`${folder}/${name}`)), ...comments.sort()]
  return [...new Set(texts.map((text) => text.trim()))]
}

function read(file) {
  return readFileSync(file, 'utf8').replaceAll('\r\n', '\n')
}
