import fs from 'node:fs'

let mayKill: boolean | undefined

/**
 * Returns whether a seccomp filter may kill this process for a system call that it does not allow, as systemd's
 * SystemCallFilter does. A process cannot read its filters, so it must then leave out the calls that it can do without.
 */
export function maySandboxKill(): boolean {
  mayKill ??= process.platform === 'linux' && hasUnknownFilter(ownStatus(), Boolean(process.env.ODRADEK_CONTAINER_DATA))
  return mayKill
}

/**
 * @param status the text of /proc/self/status
 * @param isInImage true in Odradek's Docker image. A single filter is then the container engine's, and the profiles of
 *   Docker and podman refuse a call with an error code.
 */
export const hasUnknownFilter = (status: string, isInImage: boolean): boolean =>
  !/^Seccomp:\s+0$/m.test(status) && !(isInImage && /^Seccomp_filters:\s+1$/m.test(status))

function ownStatus(): string {
  try {
    return fs.readFileSync('/proc/self/status', 'latin1')
  } catch {
    return ''
  }
}
