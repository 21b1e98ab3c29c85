import { makeCertificate } from '../../src/security/tls/local-ca.ts'
import type { Workload } from './workload.ts'

const ca = makeCertificate({ name: 'bench', isCa: true })
const { key, cert } = makeCertificate({ name: 'broker', hosts: ['127.0.0.1'] }, ca)
const inOneLine = (pem: string) => pem.replaceAll('\n', ' ')

export const TLS_CONFIG = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL',
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.key': inOneLine(key),
  'ssl.keystore.certificate.chain': inOneLine(cert),
}

/** Returns a workload whose Java clients use the listener with TLS. */
export const overTls = (workload: Workload): Workload => ({
  ...workload,
  measure: (run) =>
    workload.measure({
      ...run,
      javaConfig: [
        `bootstrap.servers=${run.contender.tlsBootstrap}`,
        'security.protocol=SSL',
        'ssl.truststore.type=PEM',
        `ssl.truststore.certificates=${inOneLine(ca.cert)}`,
      ],
    }),
})
