// Preloaded into a program under test on Windows, where a signal from another process kills a program at once. It
// receives the name of a signal from the parent process, and emits that signal as a terminal does for Ctrl-C. If the
// signal has no handler, it sends the name back.
const send = process.send!.bind(process)

// The IPC channel is hidden, because the program would otherwise take itself for a child of `start --processes`.
// `execArgv` is emptied, so that the program's own children do not preload this file.
Object.assign(process, { execArgv: [], send: undefined })
process.on('message', (signal: NodeJS.Signals) => {
  if (!process.emit(signal, signal)) send(signal)
})
process.channel?.unref()
