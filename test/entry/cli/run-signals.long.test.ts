// Each case runs with and without `odradek run`, on a terminal that `script` provides.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { shellWord } from '../../../src/base/shell-word.ts'
import { processTree } from '../../../src/entry/process/process-tree.ts'
import { PROGRAM, Program } from '../../node/broker-process.ts'
import { withoutProc } from '../../platform.ts'
import { until } from '../../until.ts'

const FILES = {
  // The shutdown is slow enough for a second signal to arrive, which `once` lets kill the process.
  'service.cjs': `
    const close = (signal) => setTimeout(() => { console.log('> closed by', signal); process.exit(0) }, 300)
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR2']) process.once(signal, close)
    setInterval(() => {}, 1000)
    console.log('> terminal', [0, 1, 2].every(require('tty').isatty))
    console.log('ready')`,
  'worker.cjs': `process.on('message', () => process.exit(0)); console.log('ready')`,
  'supervisor.cjs': `
    const worker = require('child_process').fork('worker.cjs')
    const ended = new Promise((resolve) => worker.on('exit', (code, signal) => resolve(code ?? signal)))
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
      process.once(signal, async () => {
        worker.send('stop', () => {})
        console.log('> worker ended with', await ended)
      })`,
  // npm passes a signal on to the shell of the script alone.
  'package.json': JSON.stringify({ scripts: { start: 'exec node service.cjs', chain: 'node service.cjs; true' } }),
  // The parent of the job. It tells a death by a signal from an exit code, and keeps the terminal open.
  'parent.cjs': `
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {})
    const job = require('child_process').spawn(process.argv[2], process.argv.slice(3), { stdio: 'inherit' })
    console.log('job', job.pid, 'group', process.pid)
    job.on('exit', (code, signal) => console.log('> job ended with', code ?? signal))
    setInterval(() => {}, 1000)`,
}

const RUN = [process.execPath, PROGRAM, 'run', '--port', '0', '--']
const lineOf = (words: readonly string[]) => words.map(shellWord).join(' ')
const onTerminal = (dir: string, line: string) =>
  new Program({
    command: ['script', '--quiet', '--command', line, '/dev/null'],
    cwd: dir,
    env: { SHELL: '/bin/sh', FORCE_COLOR: '0', npm_config_update_notifier: 'false' },
  })

type Target = 'process' | 'group' | 'terminal'
type Job = (run: string[]) => string[]

const JOBS = {
  service: (run) => [...run, 'node', 'service.cjs'],
  supervisor: (run) => [...run, 'node', 'supervisor.cjs'],
  'npm start': (run) => [...run, 'npm', 'start', '--silent'],
  'npm run chain': (run) => [...run, 'npm', 'run', '--silent', 'chain'],
  'shell loop': (run) => {
    const command = lineOf([...run, 'sh', '-c', 'echo ready; exec sleep 600'])
    return ['bash', '-c', `for round in 1 2; do echo "> round $round"; ${command}; done`]
  },
} satisfies Record<string, Job>

const CLOSED = (signal: string) => ['terminal true', `closed by ${signal}`, 'job ended with 0']
const DRAINED = ['worker ended with 0', 'job ended with 0']

const CASES: [keyof typeof JOBS, NodeJS.Signals, Target, string[]][] = [
  ['service', 'SIGTERM', 'process', CLOSED('SIGTERM')],
  ['service', 'SIGINT', 'process', CLOSED('SIGINT')],
  ['service', 'SIGHUP', 'process', CLOSED('SIGHUP')],
  ['service', 'SIGUSR2', 'process', CLOSED('SIGUSR2')],
  ['service', 'SIGKILL', 'process', ['terminal true', 'job ended with SIGKILL']],
  ['service', 'SIGTERM', 'group', CLOSED('SIGTERM')],
  ['service', 'SIGINT', 'group', CLOSED('SIGINT')],
  ['service', 'SIGHUP', 'group', CLOSED('SIGHUP')],
  ['service', 'SIGINT', 'terminal', CLOSED('SIGINT')],
  ['supervisor', 'SIGTERM', 'process', DRAINED],
  ['supervisor', 'SIGINT', 'process', DRAINED],
  ['supervisor', 'SIGHUP', 'process', DRAINED],
  ['supervisor', 'SIGINT', 'terminal', ['worker ended with SIGINT', 'job ended with 0']],
  ['npm start', 'SIGTERM', 'process', CLOSED('SIGTERM')],
  ['npm start', 'SIGINT', 'process', CLOSED('SIGINT')],
  ['npm start', 'SIGHUP', 'group', ['terminal true', 'closed by SIGHUP', 'job ended with SIGHUP']],
  // At Ctrl+C, npm itself sends a second signal to the service, so only a shell in between lets that end the same way.
  ['npm run chain', 'SIGINT', 'terminal', ['terminal true', 'closed by SIGINT', 'job ended with SIGINT']],
  ['npm run chain', 'SIGTERM', 'group', ['terminal true', 'closed by SIGTERM', 'job ended with SIGTERM']],
  ['shell loop', 'SIGINT', 'terminal', ['round 1', 'job ended with SIGINT']],
  ['shell loop', 'SIGINT', 'group', ['round 1', 'job ended with SIGINT']],
  ['shell loop', 'SIGTERM', 'group', ['round 1', 'job ended with SIGTERM']],
  ['shell loop', 'SIGHUP', 'group', ['round 1', 'job ended with SIGHUP']],
]

/** Returns the lines that the processes have marked with `>`, when all of them have ended. */
async function outcomeOf(dir: string, job: string[], signal: NodeJS.Signals, target: Target): Promise<string[]> {
  const terminal = onTerminal(dir, lineOf(['exec', 'node', 'parent.cjs', ...job]))
  const [, pid, group] = await terminal.waitFor('the job', ({ stdout }) => /job (\d+) group (\d+)/.exec(stdout))
  await terminal.waitFor('the start', ({ stdout }) => /ready\r$/m.test(stdout))
  if (target === 'terminal') terminal.child.stdin!.write('\x03')
  else process.kill(target === 'group' ? -Number(group) : Number(pid), signal)
  await terminal.waitFor('the end', ({ stdout }) => stdout.includes('job ended'))
  const tree = processTree(Number(group), () => false)
  await until(() => tree.living().length === 1)
  process.kill(Number(group), 'SIGKILL')
  await terminal.exited
  return [...terminal.stdout.matchAll(/> (.*)\r/g)].map(([, text]) => text!).sort()
}

for (const [name, signal, target, expected] of CASES)
  t.test(
    `${name}: ${signal} to the ${target} ends the same way with and without run`,
    { skip: withoutProc },
    async (t) => {
      const dir = t.testdir(FILES)
      const outcomes = await Promise.all([[], RUN].map((run) => outcomeOf(dir, JOBS[name](run), signal, target)))
      t.same(outcomes, [expected.toSorted(), expected.toSorted()])
    },
  )

t.test('run returns the exit code of a command that outlasts its terminal', { skip: withoutProc }, async (t) => {
  const command = lineOf([...RUN, 'sh', '-c', 'echo ready; while test -t 0; do sleep 0.1; done'])
  const dir = t.testdir()
  const terminal = onTerminal(dir, `trap '' HUP; ${command}; echo $? > status`)
  await terminal.waitFor('the start', ({ stdout }) => stdout.includes('ready'))
  await terminal.kill()
  const status = join(dir, 'status')
  t.equal(await until(() => existsSync(status) && readFileSync(status, 'utf8')), '0\n')
})
