// On Windows, tests preload this module into the program under test, because a real signal from another process would
// kill the program at once. The module receives the name of a signal from the parent process, and emits that signal
// inside the program, so that the program's signal handlers run. If the program has no handler for the signal, the
// module sends the name back to the parent process.
const send = process.send!.bind(process)

// `process.send` is removed, because a program that sees an IPC channel assumes that `start --processes` has started it
// as a child process. `execArgv` is emptied, so that the program's own children do not preload this file.
Object.assign(process, { execArgv: [], send: undefined })
process.on('message', (signal: NodeJS.Signals) => {
  if (!process.emit(signal, signal)) send(signal)
})
process.channel?.unref()
