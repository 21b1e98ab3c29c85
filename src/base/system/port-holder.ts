import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { basename } from 'node:path'

const LISTENING = '0A'
/** The files in which Linux lists TCP sockets. The second file is missing if the kernel runs without IPv6. */
const SOCKET_TABLES = ['/proc/net/tcp', '/proc/net/tcp6']

/**
 * Returns the process that listens on a TCP port, as "name (pid 123)", for error messages. Returns undefined if the
 * process cannot be identified, because /proc is missing or the process belongs to another user.
 */
export function portHolder(port: number, tables = SOCKET_TABLES): string | undefined {
  try {
    const sockets = new Set(tables.filter(existsSync).flatMap((table) => listeningInodes(table, port)))
    if (sockets.size === 0) return undefined
    const pid = readdirSync('/proc').find((entry) => /^\d+$/.test(entry) && holds(entry, sockets))
    // The file comm has the name of a thread, which for Node is "MainThread".
    return pid && `${basename(readlinkSync(`/proc/${pid}/exe`))} (pid ${pid})`
  } catch {
    return undefined
  }
}

/**
 * Returns the sockets that listen on a port. Each is formatted as `socket:[inode]`, to match the links in
 * /proc/<pid>/fd. `table` is a file such as /proc/net/tcp, with rows like `0: 0100007F:2384 00000000:0000 0A ... uid
 * timeout inode`. After the row number come the local address and port in hexadecimal, the peer's address, and the
 * state.
 */
function listeningInodes(table: string, port: number): string[] {
  const rows = readFileSync(table, 'utf8').split('\n').slice(1)
  return rows.flatMap((row) => {
    const [, local = '', , state, , , , , , inode = ''] = row.trim().split(/\s+/)
    return state === LISTENING && Number.parseInt(local.split(':')[1] ?? '', 16) === port ? [`socket:[${inode}]`] : []
  })
}

function holds(pid: string, sockets: ReadonlySet<string>): boolean {
  const folder = `/proc/${pid}/fd`
  try {
    return readdirSync(folder).some((fd) => sockets.has(targetOf(`${folder}/${fd}`)))
  } catch {
    return false
  }
}

/** A descriptor may be closed after it was listed, as the one of the listing itself is. */
function targetOf(link: string): string {
  try {
    return readlinkSync(link)
  } catch {
    return ''
  }
}
