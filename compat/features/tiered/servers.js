// Runs an S3 server from conda-forge on loopback.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { AwsClient } from 'aws4fetch'
import { Program } from '../../../test/node/broker-process.ts'
import { freePortRow } from '../../../test/ports.ts'
import { eventually, Skip } from '../../lib/runner.js'

const KEYS = { accessKeyId: 'hush-access-key', secretAccessKey: 'hush/secret+key' }
const WEED_PORTS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`])

export const SERVERS = {
  minio: {
    file: 'minio-server/bin/minio',
    scheme: 'https',
    args: (dir, port) => [
      'server',
      '--address',
      `127.0.0.1:${port}`,
      '--certs-dir',
      dirname(process.env.NODE_EXTRA_CA_CERTS),
      join(dir, 'data'),
    ],
    env: {
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
      MINIO_ROOT_USER: KEYS.accessKeyId,
      MINIO_ROOT_PASSWORD: KEYS.secretAccessKey,
    },
  },
  seaweedfs: {
    file: 'seaweedfs/bin/weed',
    scheme: 'http',
    args: (dir, port) => [
      ...['-logtostderr', 'server', '-s3', `-dir=${dir}`, '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-s3.port.iceberg=0'],
      ...['-master.telemetry=false', '-master.volumeSizeLimitMB=100', '-volume.max=40'],
      ...WEED_PORTS.map((name, at) => `-${name}=${port + at}`),
    ],
    env: { AWS_ACCESS_KEY_ID: KEYS.accessKeyId, AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey },
  },
}

/** Returns a key of MinIO that may only read, and a proxy that notes the methods of its requests. */
async function readOnlyAccess(environment) {
  const endpoint = environment.AWS_ENDPOINT_URL_S3
  const Statement = [{ Effect: 'Allow', Action: ['s3:ListBucket', 's3:GetObject'], Resource: ['arn:aws:s3:::*'] }]
  const Policy = JSON.stringify({ Version: '2012-10-17', Statement })
  const body = String(new URLSearchParams({ Action: 'AssumeRole', Version: '2011-06-15', Policy }))
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  const sts = new AwsClient({ ...KEYS, service: 'sts', region: environment.AWS_REGION, retries: 0 })
  const xml = await (await sts.fetch(endpoint, { method: 'POST', headers, body })).text()
  const field = (name) => new RegExp(`<${name}>(.*?)<`).exec(xml)?.[1] ?? assert.fail(xml)
  const methods = new Set()
  const proxy = createServer((asked, answer) => {
    const { url, method, headers } = asked
    methods.add(method)
    const passed = request(endpoint + url, { method, headers }, (got) =>
      got.pipe(answer.writeHead(got.statusCode, got.headers)),
    )
    asked.pipe(passed.on('error', () => answer.destroy()))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  return {
    methods,
    close: () => proxy.close().closeAllConnections(),
    environment: {
      ...environment,
      AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${proxy.address().port}`,
      AWS_ACCESS_KEY_ID: field('AccessKeyId'),
      AWS_SECRET_ACCESS_KEY: field('SecretAccessKey'),
      AWS_SESSION_TOKEN: field('SessionToken'),
    },
  }
}

/** Runs `use` with a server that has the empty bucket `bucket`. */
export async function withServer(name, use) {
  const { file, scheme, args, env } = SERVERS[name]
  const command = [join(process.env.ODRADEK_TOOLS, file)]
  if (!existsSync(command[0])) throw new Skip('needs micromamba: https://mamba.readthedocs.io')
  const dir = mkdtempSync(join(tmpdir(), 'odradek-s3-'))
  const port = await freePortRow(WEED_PORTS.length)
  const endpoint = `${scheme}://127.0.0.1:${port}`
  const client = new AwsClient({ ...KEYS, service: 's3', retries: 0 })
  let program
  const server = {
    environment: {
      AWS_ENDPOINT_URL_S3: endpoint,
      AWS_REGION: 'us-east-1',
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
      AWS_SESSION_TOKEN: '',
    },
    dir,
    hasUnfinishedUpload: async () => (await (await server.fetch('?uploads')).text()).includes('<Upload>'),
    fetch: (path, init) => client.fetch(`${endpoint}/bucket${path}`, init),
    readOnly: () => readOnlyAccess(server.environment),
    async start() {
      program = new Program({ command, args: args(dir, port), env, cwd: dir })
      const isWritable = async () => {
        await server.fetch('', { method: 'PUT' })
        return (await server.fetch('/ready', { method: 'PUT', body: 'ready' })).ok
      }
      await eventually(() => `${name} is ready:\n${program.stderr.slice(-2000)}`, isWritable, 120_000)
    },
    kill: () => program.kill(),
  }
  try {
    await server.start()
    await use(server)
  } finally {
    await server.kill()
    rmSync(dir, { recursive: true, force: true })
  }
}
