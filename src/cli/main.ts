import { runProgram } from './run.ts'

/** A closed pipe is not a failure: a program that reads the output, such as `head`, may end early. */
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error
})

void runProgram(process.argv.slice(2)).then((succeeded) => {
  if (!succeeded) process.exitCode = 1
})
