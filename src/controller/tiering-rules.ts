// The messages are those of Apache Kafka, because tools and tests match on them.
type Values = Readonly<Record<string, unknown>>

const AS_TOTAL = -2
const UNLIMITED = -1

/** Checks the effective configs of a topic against the rules of KIP-405, KIP-950 and KIP-1241. */
export function problemOfTiering(
  values: Values,
  { wasTiered, hasStore }: { readonly wasTiered: boolean; readonly hasStore: boolean },
): string | undefined {
  if (!values['remote.storage.enable']) {
    if (!wasTiered || values['remote.log.delete.on.disable']) return undefined
    return (
      'It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and ' +
      'turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable ' +
      'remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.'
    )
  }
  if (!hasStore)
    return 'Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.'
  if ((values['cleanup.policy'] as readonly string[]).includes('compact'))
    return 'Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.'
  return problemOfLimits(values, 'bytes') ?? problemOfLimits(values, 'ms')
}

function problemOfLimits(values: Values, unit: 'bytes' | 'ms'): string | undefined {
  const [totalKey, localKey, lagKey] = [`retention.${unit}`, `local.retention.${unit}`, `remote.copy.lag.${unit}`]
  const invalid = (key: string, rule: string) => `Invalid value ${values[key]} for configuration ${key}: Value ${rule}`
  const total = Number(values[totalKey])
  const local = values[localKey] === AS_TOTAL ? total : Number(values[localKey])
  if (total >= 0 && local === UNLIMITED)
    return invalid(localKey, `must not be -1 as ${totalKey} value is set as ${total}.`)
  if (total >= 0 && local > total)
    return invalid(localKey, `must not be more than ${totalKey} property value: ${total}`)
  if (local >= 0 && Number(values[lagKey]) > local)
    return invalid(lagKey, `must not exceed ${localKey} (effective value: ${local})`)
  if (!values['remote.log.copy.disable'] || local === total) return undefined
  return (
    `When \`remote.log.copy.disable\` is set to true, the \`${localKey}\` and \`${totalKey}\` must be set to the ` +
    'identical value because there will be no more logs copied to the remote storage.'
  )
}

/**
 * Refuses a change of `__remote_log_metadata` after which it would forget the segments of these tiered topics. Apache
 * Kafka allows it. A wrong value that stays is accepted, so that the others can be corrected one by one.
 */
export function problemOfSegmentList(before: Values, after: Values, tiered: readonly Values[]): string | undefined {
  const limit = (value: unknown) => (Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value))
  const forgets = {
    'cleanup.policy': (after['cleanup.policy'] as readonly string[]).includes('compact'),
    'retention.bytes': Number(after['retention.bytes']) >= 0,
    'retention.ms':
      Number(after['retention.ms']) >= 0 &&
      tiered.some((one) => limit(one['retention.ms']) >= limit(after['retention.ms'])),
  }
  const [key] = Object.entries(forgets).find(([key, does]) => does && `${after[key]}` !== `${before[key]}`) ?? []
  if (key === undefined || tiered.length === 0) return undefined
  return `with ${key}=${after[key]} the records in tiered storage would become unreachable; delete the tiered topics first`
}
