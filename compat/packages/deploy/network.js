// Stands in for the network and the DNS of Kubernetes: a bridge, and one hosts file for all pods and clients.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { output } from './programs.js'

/** in-podman.sh has given the suite its own /run. */
const HOSTS = '/run/pod-hosts'
const SUBNET = '10.89.7'
export const HOST_IP = `${SUBNET}.1`
let lastAddress = 1

export async function startNetwork() {
  assert(process.env.IN_PODMAN, 'start the scenarios with run.sh, which gives them namespaces of their own')
  writeFileSync(HOSTS, '127.0.0.1 localhost\n')
  await output('mount', ['--bind', HOSTS, '/etc/hosts'])
  await output('podman', ['network', 'create', '--disable-dns', `--subnet=${SUBNET}.0/24`, 'pods'])
}

/** As in Kubernetes, a pod that is created again has another address. */
export const newAddress = () => `${SUBNET}.${++lastAddress}`

export const portOf = (pod, name) => pod.spec.containers[0].ports.find((port) => port.name === name).containerPort

const selects = (service, pod) =>
  Object.entries(service.spec.selector).every(([key, value]) => pod.metadata.labels[key] === value)

/** Returns the options of podman that connect a pod, and publish the node ports that lead to it. */
export function networkOptions(pod, services) {
  const ports = services.filter((service) => selects(service, pod)).flatMap(({ spec }) => spec.ports)
  return {
    network: 'pods',
    ip: pod.status.podIP,
    hostname: pod.spec.hostname,
    dns: '127.0.0.1',
    mount: `type=bind,src=${HOSTS},dst=/etc/hosts,ro`,
    publish: ports.flatMap(({ nodePort, targetPort }) => (nodePort ? `${nodePort}:${portOf(pod, targetPort)}` : [])),
  }
}

export const isReady = ({ metadata, status }) =>
  !metadata.deletionTimestamp && status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True'

/** Lets the name of each Service lead straight to its pods. So does the annotation `hostname` of a load balancer. */
export function publishNames(services, pods) {
  const lines = services.flatMap((service) => {
    const { metadata, spec } = service
    const name = metadata.annotations?.hostname ?? `${metadata.name}.${metadata.namespace}.svc.cluster.local`
    return pods
      .filter((pod) => pod.status.podIP && selects(service, pod) && (spec.publishNotReadyAddresses || isReady(pod)))
      .map((pod) => `${pod.status.podIP} ${pod.spec.subdomain === metadata.name ? `${pod.spec.hostname}.` : ''}${name}`)
  })
  // The file is overwritten in place, so that no reader finds it empty.
  writeFileSync(HOSTS, ['127.0.0.1 localhost', ...lines].join('\n').padEnd(4000, '\n'), { flag: 'r+' })
}
