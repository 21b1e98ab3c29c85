// Takes the arguments of bin/odradek.js. Stores the bytecode of all that the program has run when it first writes to
// standard output, which a broker does when it is ready, and exits.
import { renameSync, writeFileSync } from 'node:fs'
import { cacheFile, loadProgram } from '../bin/load-program.js'

const script = loadProgram()
process.stdout.write = () => {
  // V8 does not check the content, so the file must never be there in part.
  writeFileSync(`${cacheFile}.tmp`, script.createCachedData())
  renameSync(`${cacheFile}.tmp`, cacheFile)
  process.exit(0)
}
