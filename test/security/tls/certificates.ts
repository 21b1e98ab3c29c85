import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type CertificateRequest, makeCertificate } from '../../../src/security/tls/local-ca.ts'

const LOOPBACK = ['localhost', '127.0.0.1', '::1']

/** Returns a CA whose certificates can be written to PEM stores in `dir`. */
export function testCa(dir: string, name = 'ca') {
  const ca = makeCertificate({ name, isCa: true })
  const write = (file: string, text: string) => {
    writeFileSync(join(dir, file), text)
    return join(dir, file)
  }
  const issue = (request: CertificateRequest) => makeCertificate(request, ca)
  const keyStore = (file: string, request: Partial<CertificateRequest> = {}) => {
    const { key, cert } = issue({ name: 'node', hosts: LOOPBACK, ...request })
    return write(file, key + cert)
  }
  return { ...ca, issue, keyStore, write, trustStore: write(`${name}.pem`, ca.cert) }
}
