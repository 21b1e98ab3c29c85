// This file reads the environment variables through which the Docker image tells the program that it runs in a
// container.

/** Returns the path of the Docker image's data volume, or undefined if the program does not run in that image. */
export const imageVolume = (): string | undefined => process.env.ODRADEK_CONTAINER_DATA || undefined

/**
 * For compatibility, Odradek's Docker image imitates the start scripts of other Kafka images. Returns whether this
 * process was started through one of these scripts.
 */
export const isStartedByScript = (): boolean => process.env.ODRADEK_CONTAINER_SCRIPT === 'true'
