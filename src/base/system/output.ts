const ignore = (): void => {}

/**
 * Makes standard output or standard error ignore write errors, so that a closed pipe or a full disk does not end the
 * process. Output resumes once writing is possible again. Existing error listeners are removed, such as the one that
 * makes a command exit when its pipe is closed.
 */
export function ignoreWriteErrors(stream: NodeJS.WriteStream): NodeJS.WriteStream {
  if (stream.listeners('error').includes(ignore)) return stream
  return stream.removeAllListeners('error').on('error', ignore)
}
