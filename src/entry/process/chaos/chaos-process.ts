// Implements `odradek chaos`. For each random seed, a new cluster is started in this process, and a child process runs
// the user's command against that cluster.
import { removeTemporaryDirectory } from '../../../base/system/temporary-directory.ts'
import type { ClusterLayout } from '../../../node/config/cluster-layout.ts'
import type { ChaosOptions, ChaosReport } from '../../../tools/chaos/controls.ts'
import { ChaosError } from '../../../tools/chaos/disrupted-cluster.ts'
import { verdictText } from '../../../tools/chaos/report.ts'
import type { ChaosRun } from '../../../tools/chaos/run.ts'
import { TEST_TIMES } from '../../library/cluster.ts'
import { Application, type Exit } from '../application.ts'
import { exitBySignal } from '../exit-by-signal.ts'
import { announce, type PreparedCluster, type ProcessOptions, prepareCluster } from '../process.ts'
import { ProcessShutdown } from '../process-shutdown.ts'
import { bootstrapOf, variablesOf } from '../user-command.ts'
import { CHAOS_TAIL_BYTES, collectGarbageEarly } from './memory.ts'
import { openRegistryProxy, type RegistryProxy } from './registry-proxy.ts'

/** How long `odradek chaos` waits for the application under test to exit after SIGTERM, before killing it. */
const GRACE_MS = 10_000
const EXIT_CODE = { nothingFound: 0, noVerdict: 1, verdict: 2, provedNothing: 3 } as const

/**
 * The default broker settings of `odradek chaos`. They make the cluster recover faster from each injected failure: a
 * dead broker is noticed sooner, and a restart loads fewer partitions.
 */
const DEFAULTS = {
  ...TEST_TIMES,
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'odradek.rebalance.enable': 'false',
}

export interface ChaosCommand {
  /** The program to run, and its arguments. */
  readonly command: readonly string[]
  readonly cluster: ProcessOptions & ClusterLayout
  /**
   * The options of the first chaos run. Each later run uses the same options, except that the random seed is increased
   * by one.
   */
  readonly options: ChaosOptions & { readonly seed: number; readonly strict: boolean }
  /** How many chaos runs to do, each with a different seed. The series stops at the first run that finds a problem. */
  readonly seeds: number
  readonly killsApplication: boolean
  readonly printsJson: boolean
}

/**
 * Performs one chaos run for each random seed, prints the reports, and sets the exit code. Throws a ChaosError if a run
 * cannot determine whether the application behaved correctly.
 */
export async function runChaos(chaos: ChaosCommand): Promise<void> {
  collectGarbageEarly()
  let current: Trial | undefined
  let isBySigint = false
  process.once('SIGINT', () => {
    isBySigint = true
  })
  const interrupt = async () => {
    const hasVerdict = current?.isJudged
    await current?.interrupt()
    if (isBySigint && !hasVerdict) exitBySignal('SIGINT')
  }
  new ProcessShutdown().stopWith(Promise.resolve(), interrupt, 2 * GRACE_MS, () => undefined)
  process.exitCode = EXIT_CODE.noVerdict
  for (let tried = 1; ; tried++) {
    const seed = chaos.options.seed + tried - 1
    const prepared = await prepareCluster(
      { ...chaos.cluster, file: { ...DEFAULTS, ...chaos.cluster.file } },
      CHAOS_TAIL_BYTES,
    )
    const trial = new Trial({ ...chaos, options: { ...chaos.options, seed } }, prepared)
    current = trial
    try {
      const report = await trial.run()
      announce(chaos.printsJson ? `${JSON.stringify(report)}\n` : verdictText(report))
      const exitCode = exitCodeOf(report, chaos.options.strict)
      if (exitCode !== EXIT_CODE.nothingFound || tried === chaos.seeds) {
        process.exitCode = exitCode
        return await trial.keepConsoleOpen()
      }
    } finally {
      await trial.stop()
    }
    if (!chaos.printsJson) announce('\n')
  }
}

function exitCodeOf({ verdicts, provedNothing }: ChaosReport, isStrict: boolean): number {
  if (verdicts.length > 0) return EXIT_CODE.verdict
  return provedNothing && isStrict ? EXIT_CODE.provedNothing : EXIT_CODE.nothingFound
}

/** One run of the user's command against a cluster with injected failures. A random seed determines the failures. */
class Trial {
  isJudged = false
  readonly #chaos: ChaosCommand
  readonly #prepared: PreparedCluster
  #application: Application | undefined
  #exit: Exit | undefined
  #registry: RegistryProxy | undefined
  /**
   * Keeps the chaos run from printing anything after Ctrl+C. The run awaits this promise, which is normally already
   * resolved. On Ctrl+C, the promise is replaced with one that never settles.
   */
  #unlessInterrupted: Promise<void> = Promise.resolve()

  constructor(chaos: ChaosCommand, prepared: PreparedCluster) {
    this.#chaos = chaos
    this.#prepared = prepared
  }

  async run(): Promise<ChaosReport> {
    try {
      return await this.#judged()
    } finally {
      await this.#unlessInterrupted
    }
  }

  /**
   * In a terminal, keeps the cluster and its web console running until Ctrl+C, so that the user can inspect what
   * happened during the test.
   */
  async keepConsoleOpen(): Promise<void> {
    const { consoleUrl } = this.#prepared.cluster
    if (consoleUrl === undefined || !process.stdout.isTTY) return
    process.stderr.write(`The console at ${consoleUrl} shows this run until you press Ctrl+C.\n`)
    await new Promise(() => {})
  }

  async interrupt(): Promise<void> {
    this.#unlessInterrupted = new Promise(() => {})
    if (!this.isJudged) process.stderr.write('odradek: The run was interrupted, so there is no verdict.\n')
    await this.#prepared.cluster.chaos.close()
    await this.#application?.stop(GRACE_MS)
  }

  async stop(): Promise<void> {
    const { cluster, data } = this.#prepared
    await cluster.chaos.close()
    await this.#application?.kill()
    if (this.#application !== undefined) process.off('exit', this.#application.killNow)
    this.#registry?.close()
    await cluster.stop()
    if (data.temporary) await removeTemporaryDirectory(data.dataDirs[0]!)
  }

  async #judged(): Promise<ChaosReport> {
    const { command, options, killsApplication, printsJson } = this.#chaos
    const print = printsJson ? undefined : announce
    const nodes = await this.#prepared.start()
    const { clientDir } = this.#prepared.data
    const registries = nodes.flatMap(({ schemaRegistry }) => schemaRegistry ?? [])
    if (registries[0]?.startsWith('http:')) this.#registry = await openRegistryProxy(registries)
    const variables = {
      ...variablesOf(nodes, this.#registry?.url ?? registries[0], clientDir),
      ODRADEK_CHAOS_SEED: String(options.seed),
    }
    const application = new Application(command, variables, (exit) => {
      this.#exit = exit
      run.recorder.exited(exit)
      run.cancel()
    })
    this.#application = application
    process.on('exit', application.killNow)
    const hooks = {
      application: killsApplication ? application : undefined,
      onFailure: print,
      output: () => application.output,
    }
    const run = await this.#prepared.cluster.chaos.begin(options, hooks).catch((cause) => {
      throw cause instanceof RangeError ? new ChaosError(`${cause.message}.`, { cause }) : cause
    })
    const { patienceMs } = run.settings
    const consoleText = nodes[0]!.console === null ? '' : ` The console is at ${nodes[0]!.console}.`
    print?.(`Seed ${options.seed}: ${application.name} runs against ${bootstrapOf(nodes)}.${consoleText}\n`)
    if (clientDir !== undefined) print?.(`The files for clients are in ${clientDir} (ODRADEK_CLIENT_DIR).\n`)
    await this.#unlessInterrupted
    await application.start()
    if (!(await run.awaitTraffic(patienceMs))) throw new ChaosError(this.#whyNoTraffic(application.name, run))
    await run.finish()
    const graceMs = Math.min(GRACE_MS, patienceMs)
    const hasObeyed = await application.stop(graceMs)
    const report = await run.report([
      ...(hasObeyed ? [] : [`The command was still running ${graceMs / 1000} s after SIGTERM, and was killed.`]),
      ...(this.#exit?.code === 0 ? ['The command ended by itself, so the failures ended early.'] : []),
    ])
    this.isJudged = true
    return report
  }

  #whyNoTraffic(name: string, { recorder, settings }: ChaosRun): string {
    const exit = this.#exit
    const what = recorder.hasClients ? 'produced, fetched or committed anything' : 'connected to the cluster'
    const refusal = recorder.history.view.describeRefusal()
    const guess = recorder.hasClients
      ? 'Check that its topics exist (--topic), and that it has records to work on.'
      : 'It must take its brokers from the variable KAFKA_BOOTSTRAP_SERVERS, or use the port that you give with --port.'
    const files =
      this.#prepared.data.clientDir === undefined
        ? ''
        : ' The variable ODRADEK_CLIENT_DIR names a folder with the settings for clients.'
    const advice = refusal === undefined ? guess : `The brokers report that ${refusal}.${files}`
    if (exit === undefined)
      return `The command ${name} has not ${what} within ${settings.patienceMs / 1000} s (--patience). ${advice}`
    const how = exit.signal === null ? `with exit code ${exit.code}` : `by ${exit.signal}`
    return `The command ${name} ended ${how} before it had ${what}. ${advice}`
  }
}
