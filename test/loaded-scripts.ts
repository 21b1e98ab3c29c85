import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

/**
 * Starts and stops a broker in a new process, and returns the URLs of the scripts that the process loaded, one per line.
 * @param entry the file in dist/src from which to import `startBroker`
 * @param work code to run while the broker is up; it can use the variable `broker`
 */
export async function scriptsLoadedByBroker(entry = 'index.js', work = ''): Promise<string> {
  // The URLs are printed at the end: console.log loads modules itself, and fails if it is called again meanwhile.
  const script = `import { Session } from 'node:inspector'
    const broker = await (await import('./dist/src/${entry}')).startBroker()
    ${work}
    const urls = []
    const session = new Session()
    session.connect()
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url))
    session.post('Debugger.enable')
    await broker.stop()
    console.log(urls.join('\\n'))`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script])
  return stdout
}
