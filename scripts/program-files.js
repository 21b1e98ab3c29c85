// Collects the files that the built program needs at run time, for the wheel and for the single executable.
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** Files of dependencies that Node never loads. Nested packages have their own entry in the lock file. */
const NOT_LOADED = /^(node_modules|tests?|docs|examples?|benchmarks?|prebuilds\/(android|ios)[^/]*)\/|\.(map|[cm]?ts)$/

/** Returns the contents of the files below `source` by their paths below `target`. */
export function filesOf(source, target, isWanted) {
  const names = readdirSync(source, { recursive: true }).map((file) => file.replaceAll('\\', '/'))
  const wanted = names.filter((file) => isWanted(file) && statSync(join(source, file)).isFile()).sort()
  return Object.fromEntries(wanted.map((file) => [`${target}/${file}`, readFileSync(join(source, file))]))
}

/**
 * Returns the contents of the program and its dependencies by their paths in the package.
 * @param root the folder that has the node_modules to take the dependencies from
 * @param isWanted selects a dependency by its folder and its entry in the lock file
 */
export function programFiles(root, isWanted) {
  const { name, version, type, bin, engines } = JSON.parse(readFileSync('package.json', 'utf8'))
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'))
  const dependencies = Object.entries(packages)
    .filter(([folder, entry]) => folder !== '' && !entry.dev && isWanted(folder, entry))
    .map(([folder]) => filesOf(join(root, folder), folder, (file) => !NOT_LOADED.test(file)))
  return Object.assign(
    { 'package.json': Buffer.from(`${JSON.stringify({ name, version, type, bin, engines })}\n`) },
    filesOf('bin', 'bin', () => true),
    // The compile cache fits only this machine's Node.
    filesOf('dist/program', 'dist/program', (file) => !file.endsWith('.cache')),
    ...dependencies,
  )
}
