import { runMain } from './common/run-main.ts'
import { runProgram } from './run-program.ts'

runMain(() => runProgram(process.argv.slice(2)))
