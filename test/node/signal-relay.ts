// On Windows, tests preload this module into the program under test, because a real signal from another process would
// kill the program at once. The module receives the name of a signal from the parent process, and emits that signal
// inside the program, so that its handlers run. If the signal has no handler, the module sends the name back.
const send = process.send!.bind(process)

// The IPC channel is hidden, because the program would otherwise take itself for a child of `start --processes`.
// `execArgv` is emptied, so that the program's own children do not preload this file.
Object.assign(process, { execArgv: [], send: undefined })
process.on('message', (signal: NodeJS.Signals) => {
  if (!process.emit(signal, signal)) send(signal)
})
process.channel?.unref()
