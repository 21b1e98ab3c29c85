// A NestJS service with its own Kafka transport, under `nest start --watch`.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program, ROOT } from '../../test/node/broker-process.ts'
import type { Stage } from './stage.ts'

const PROJECT = join(ROOT, 'compat/features/waits/target/nest')
const PACKAGES = [
  ...['cli@11.0.10', 'common@11.1.6', 'core@11.1.6', 'microservices@11.1.6'].map((name) => `@nestjs/${name}`),
  ...['@types/node@26', 'kafkajs@2.2.4', 'reflect-metadata@0.2.2', 'rxjs@7.8.2'],
]
const COMPILER = {
  module: 'commonjs',
  target: 'es2022',
  outDir: 'dist',
  experimentalDecorators: true,
  skipLibCheck: true,
}
const LIMIT_MS = 120_000

/** Only the saved version prints the value `saved`. */
const source = ({ bootstrap, name }: Stage, isSaved: boolean): string => `
  import { Controller, Module } from '@nestjs/common'
  import { NestFactory } from '@nestjs/core'
  import { EventPattern, Payload, Transport } from '@nestjs/microservices'

  @Controller()
  class Billing {
    @EventPattern('${name}')
    bill(@Payload() order: string) {
      if (${isSaved} || order !== 'saved') console.log(order)
    }
  }
  @Module({ controllers: [Billing] })
  class BillingModule {}

  const options = { client: { brokers: ['${bootstrap}'] }, consumer: { groupId: '${name}' } }
  NestFactory.createMicroservice(BillingModule, { transport: Transport.KAFKA, options }).then((app) => app.listen())
`

export function installNest(): void {
  if (existsSync(join(PROJECT, 'tsconfig.json'))) return
  mkdirSync(join(PROJECT, 'src'), { recursive: true })
  writeFileSync(join(PROJECT, 'package.json'), '{ "private": true }')
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']
  execFileSync('npm', ['install', ...flags, ...PACKAGES], { cwd: PROJECT, stdio: ['ignore', 2, 2] })
  writeFileSync(join(PROJECT, 'tsconfig.json'), JSON.stringify({ compilerOptions: COMPILER, include: ['src'] }))
}

/** Returns the seconds from a save until the new process reads a record. */
export async function secondsAfterSave(stage: Stage): Promise<number> {
  const save = (isSaved: boolean) => writeFileSync(join(PROJECT, 'src/main.ts'), source(stage, isSaved))
  save(false)
  const nest = join(PROJECT, 'node_modules/@nestjs/cli/bin/nest.js')
  const watcher = new Program({ command: ['setsid', process.execPath, nest, 'start', '--watch'], cwd: PROJECT })
  try {
    await stage.untilRead(watcher)
    save(true)
    return await stage.secondsUntilRead(watcher, LIMIT_MS, 'saved')
  } finally {
    // The watcher runs the service in a shell, so only its process group reaches all three.
    process.kill(-watcher.child.pid!, 'SIGKILL')
    await watcher.exited
  }
}
