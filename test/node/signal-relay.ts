// On Windows, tests preload this module into the program under test, because a real signal from another process would
// kill the program at once. The module receives the name of a signal from the parent process, and emits that signal
// inside the program, so that the program's signal handlers run. If the program has no handler for the signal, the
// module sends the name back to the parent process.
const send = process.send!.bind(process)

// Hide the test setup from the broker program, into which this module is preloaded:
// - Remove `process.send`. The test opened the IPC channel only to deliver signals, but the broker program would take
//   the channel as a sign that it is a child process of `odradek start --processes`.
// - Empty `execArgv`. Otherwise, processes that the broker program forks would inherit the `--import` of this module.
Object.assign(process, { execArgv: [], send: undefined })
process.on('message', (signal: NodeJS.Signals) => {
  if (!process.emit(signal, signal)) send(signal)
})
process.channel?.unref()
