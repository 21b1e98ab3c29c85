// The program uses nothing of fs-native-extensions but its binaries for Node (src/base/system/kernel-lock.ts). They are
// copied into dist/program, which spares an installation the package's other binaries, sources and five dependencies.
import { cpSync, statSync } from 'node:fs'

const NAME = 'fs-native-extensions'

/** The name that the source resolves to find the package's folder, and the file of the copy that stands in for it. */
export const LOCK_PACKAGE = { name: `${NAME}/package`, file: `${NAME}/LICENSE` }

export function copyLockBinaries(packagesFolder) {
  const [from, to] = [`node_modules/${NAME}`, `${packagesFolder}/${NAME}`]
  const filter = (path) => !/ios-[^/\\]*$/.test(path) && (path.endsWith('.node') || statSync(path).isDirectory())
  cpSync(`${from}/prebuilds`, `${to}/prebuilds`, { recursive: true, filter })
  cpSync(`${from}/LICENSE`, `${to}/LICENSE`)
}
