const ignore = (): void => {}

/**
 * Makes standard output or standard error ignore write errors: a closed reader or a full disk must not end the process,
 * and later lines are written again when that is possible. Removes other error listeners, such as those of commands
 * that exit when their reader closes.
 */
export function ignoreWriteErrors(stream: NodeJS.WriteStream): NodeJS.WriteStream {
  if (stream.listeners('error').includes(ignore)) return stream
  return stream.removeAllListeners('error').on('error', ignore)
}
