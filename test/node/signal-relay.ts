// Loaded into a program under test on Windows, where a signal from another process ends a program at once. Takes the
// name of a signal from the parent, and raises it as a console raises Ctrl-C. Sends back a signal that has no handler.
const send = process.send!.bind(process)

// The program must not take itself for a child of `start --processes`, and its own children need no relay.
Object.assign(process, { execArgv: [], send: undefined })
process.on('message', (signal: NodeJS.Signals) => {
  if (!process.emit(signal, signal)) send(signal)
})
process.channel?.unref()
