// Takes the arguments of bin/odradek.js. Stores the bytecode of all that the program has run when it first writes to
// standard output, which a broker does when it is ready, and exits.
import { loadProgram, storeCache } from '../bin/load-program.js'

const script = loadProgram()
process.stdout.write = () => {
  storeCache(script)
  process.exit(0)
}
