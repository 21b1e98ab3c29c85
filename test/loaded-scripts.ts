import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

/**
 * Starts and stops a broker in a new process, and returns the URLs of the scripts that the process loaded, one per line.
 * @param entry the file in src from which to import `startBroker`
 * @param work code to run while the broker is up; it can use the variable `broker`
 */
export async function scriptsLoadedByBroker(entry = 'index.ts', work = ''): Promise<string> {
  // Collect the URLs and print them at the end. Printing each URL as its script loads would fail, because console.log
  // itself loads modules and must not be called again while doing so.
  const script = `import { Session } from 'node:inspector'
    const broker = await (await import('./src/${entry}')).startBroker()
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
