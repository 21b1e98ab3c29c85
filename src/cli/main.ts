import { runProgram } from './run.ts'
import { reportOutputFailure } from './standard-output.ts'

reportOutputFailure()

void runProgram(process.argv.slice(2)).then((succeeded) => {
  if (!succeeded) process.exitCode = 1
})
