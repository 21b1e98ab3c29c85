// Judges the image and the variables of a `KafkaContainer` of odradek/testcontainers, for Node.js and Python alike.
import { KAFKA_RELEASES } from '../../../protocol/kafka-releases.ts'
import { ConfigError, keyOfVariable } from '../../node/config/config-sources.ts'

/** These keys describe the network and the files of a container. */
const OF_CONTAINER = /listener(s$|\.name|\.security)|^(controller\.quorum\.(voters|bootstrap)|zookeeper\.|log\.dirs?$)/
/** Confluent Platform 7.0 has Apache Kafka 3.0, and 8.0 has 4.0. */
const CONFLUENT_AHEAD = 4

const rankOf = (major: number, minor: number): number => major * 100 + minor

/** Returns the oldest release that has the features of the image's Kafka, or undefined for the newest. */
function releaseOf(image: string): string | undefined {
  const [, name, major, minor] = /([^/]+):(\d+)\.(\d+)[^/]*$/.exec(image.replace(/@.*/, '')) ?? []
  const isConfluent = /^(cp-kafka|cp-server|confluent-local)$/.test(name ?? '')
  if (!isConfluent && !/^kafka(-native)?$/.test(name ?? '')) return undefined
  const wanted = rankOf(Number(major) - (isConfluent ? CONFLUENT_AHEAD : 0), Number(minor))
  return KAFKA_RELEASES.find((release) => rankOf(...(release.split('.').map(Number) as [number, number])) >= wanted)
}

/** Returns the settings that follow from an image. @throws ConfigError for a variable that needs a container */
export function standInSettings(image: string, environment: NodeJS.ProcessEnv): Record<string, string> {
  const refused = Object.keys(environment).filter((name) => OF_CONTAINER.test(keyOfVariable(name) ?? ''))
  if (refused.length > 0)
    throw new ConfigError(
      `KafkaContainer cannot set ${refused.join(', ')}, since it runs no container and has one plain listener: ` +
        "remove that from its environment, or use Testcontainers with Odradek's image",
    )
  const release = releaseOf(image)
  return release === undefined || 'KAFKA_ODRADEK_AS_VERSION' in environment ? {} : { 'odradek.as.version': release }
}
