/** The configs of the `_schemas` topic. */
export const SCHEMAS_CONFIGS = {
  'cleanup.policy': 'compact',
  'compression.type': 'producer',
  // Large enough for the largest schema, and for the tombstones of a subject with many versions.
  'max.message.bytes': 8 * 1024 * 1024,
  'unclean.leader.election.enable': false,
}
