// On Windows, a signal kills a program without running the program's signal handlers. So tests preload this module into
// the program, and send the signal's name over IPC instead. The module then runs the handlers for that signal. If there
// are none, the module echoes the name back to the test.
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
