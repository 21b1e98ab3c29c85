// The Docker image sets environment variables so that Odradek knows it is running in a container. This file reads those
// variables.

/** Returns the path of the Docker image's data volume, or undefined if the program does not run in that image. */
export const imageVolume = (): string | undefined => process.env.ODRADEK_CONTAINER_DATA || undefined

/**
 * For compatibility, Odradek's Docker image imitates the start scripts of other Kafka images. Returns whether this
 * process was started through one of these scripts.
 */
export const isStartedByScript = (): boolean => process.env.ODRADEK_CONTAINER_SCRIPT === 'true'
