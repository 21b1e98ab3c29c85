const { startCluster } = require('odradek')

startCluster({ brokers: 1 }).then((cluster) => {
  console.log(cluster.bootstrapServers)
  return cluster.stop()
})
