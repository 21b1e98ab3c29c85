import { surviveClosedTerminal } from './common/closed-terminal.ts'
import { reportOutputFailure } from './common/standard-output.ts'
import { runProgram } from './run-program.ts'

reportOutputFailure()
surviveClosedTerminal()

void runProgram(process.argv.slice(2)).then((succeeded) => {
  if (!succeeded) process.exitCode = 1
})
