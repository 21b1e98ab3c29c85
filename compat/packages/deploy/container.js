// Translates a pod of the API server into the arguments of `podman run`.
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { get } from './control-plane.js'
import { networkOptions } from './network.js'
import { flags, home } from './programs.js'

const resource = (pod, path) => get(`/api/v1/namespaces/${pod.metadata.namespace}/${path}`)
const decoded = (base64) => Buffer.from(base64, 'base64').toString()

export async function podmanArguments(pod) {
  const [{ image, command, args, env, volumeMounts, securityContext }] = pod.spec.containers
  const { runAsUser, runAsGroup, fsGroup } = pod.spec.securityContext
  const variables = new Map()
  for (const variable of env) variables.set(variable.name, await variableValue(pod, variable))
  const expand = (text) => text.replace(/\$\$|\$\((\w+)\)/g, (all, name) => (name ? (variables.get(name) ?? all) : '$'))
  const mounts = volumeMounts.map(
    async ({ name, mountPath, readOnly }) => `${await volumePath(pod, name)}:${mountPath}:${readOnly ? 'ro' : 'rw'}`,
  )
  const options = {
    ...networkOptions(pod, (await resource(pod, 'services')).items),
    name: pod.metadata.uid,
    pull: 'never',
    'no-healthcheck': true,
    'image-volume': 'ignore',
    passwd: false,
    user: `${runAsUser}:${runAsGroup}`,
    'group-add': fsGroup,
    'read-only': securityContext.readOnlyRootFilesystem,
    'read-only-tmpfs': false,
    'cap-drop': securityContext.capabilities.drop,
    'security-opt': `no-new-privileges=${!securityContext.allowPrivilegeEscalation}`,
    'stop-timeout': pod.spec.terminationGracePeriodSeconds,
    env: [...variables].map((variable) => variable.join('=')),
    volume: await Promise.all(mounts),
    // Kubernetes leaves /dev/shm writable in a read-only container.
    tmpfs: '/dev/shm:rw,mode=1777',
    entrypoint: JSON.stringify(command.map(expand)),
  }
  return [...flags(options), image, ...args.map(expand)]
}

async function variableValue(pod, { value, valueFrom: { fieldRef, secretKeyRef } = {} }) {
  if (fieldRef) return fieldRef.fieldPath.split('.').reduce((object, key) => object[key], pod)
  if (secretKeyRef) return decoded((await resource(pod, `secrets/${secretKeyRef.name}`)).data[secretKeyRef.key])
  return value
}

async function volumePath(pod, name) {
  const { secret, persistentVolumeClaim: claim } = pod.spec.volumes.find((volume) => volume.name === name)
  if (secret) return writeSecret(await resource(pod, `secrets/${secret.secretName}`))
  const owner = claim ? await resource(pod, `persistentvolumeclaims/${claim.claimName}`) : pod
  const path = join(home, `${name}-${owner.metadata.uid}`)
  mkdirSync(claim ? join(path, 'lost+found') : path, { recursive: true, mode: 0o700 })
  chownSync(path, 0, pod.spec.securityContext.fsGroup)
  chmodSync(path, 0o2775)
  return path
}

/** Writes or updates the volume of a Secret as a kubelet does, by replacing the link ..data. Returns its path. */
export function writeSecret({ metadata, data }) {
  const path = join(home, metadata.uid)
  mkdirSync(path, { recursive: true })
  const version = mkdtempSync(join(path, '..version'))
  chmodSync(version, 0o755)
  for (const [key, value] of Object.entries(data)) {
    writeFileSync(join(version, key), decoded(value))
    if (!existsSync(join(path, key))) symlinkSync(join('..data', key), join(path, key))
  }
  symlinkSync(basename(version), join(path, '..new'))
  renameSync(join(path, '..new'), join(path, '..data'))
  return path
}
