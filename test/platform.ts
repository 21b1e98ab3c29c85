// Values for tap's option `skip`. Each is false if this system has what a test needs, or else the reason to skip.

const isWindows = process.platform === 'win32'
const isWine = isWindows && 'WINECONFIGDIR' in process.env

export const withoutSignals = isWindows && 'on Windows a signal from another process ends a program at once'
export const withoutFileModes = isWindows && 'chmod takes no rights away on Windows'
export const withoutProc = process.platform !== 'linux' && 'needs the /proc of Linux'

// Faults of wine 8. These tests run on Windows itself.
export const withoutJunctions = isWine && 'wine cannot create a junction'
export const withoutTlsInThreads =
  isWine && 'wine cannot connect with TCP keep-alive, which a worker thread sets for TLS'
