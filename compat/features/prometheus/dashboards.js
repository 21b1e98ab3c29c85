// Evaluates the queries of Strimzi's Grafana dashboards. They are in examples/metrics/grafana-dashboards of
// https://github.com/strimzi/strimzi-kafka-operator, and are no part of this repository.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { query } from './prometheus.js'

export const DASHBOARDS = ['kafka', 'kraft', 'kafka-exporter']
/** All other variables are choosers that stand at "All". */
const VARIABLES = { kubernetes_namespace: 'test', strimzi_cluster_name: 'odradek' }

const isOfKafka = (text) => /(?<![$\w])kafka_\w+/.test(text)
const withoutGrafana = (text) => text.replace(/^query_result/, '').replace(/^label_values\((.*), *\w+\)$/, '$1')

/** Returns the `kafka_*` queries of a dashboard's panels, and those that fill its choosers. */
export function queriesOf(folder, name) {
  const panels = []
  const { templating } = JSON.parse(readFileSync(join(folder, `strimzi-${name}.json`), 'utf8'), (key, value) => {
    if (key === 'expr') panels.push(value)
    return value
  })
  const choosers = templating.list.map((chooser) => withoutGrafana(chooser.query.query ?? chooser.query))
  return { panels: panels.filter(isOfKafka), choosers: choosers.filter(isOfKafka) }
}

export async function withoutData(queries) {
  const results = await Promise.all(
    queries.map((text) => query(text.replace(/\$(\w+)/g, (_, name) => VARIABLES[name] ?? '.*'))),
  )
  return queries.filter((_, index) => results[index].every(({ value }) => Number.isNaN(value)))
}
