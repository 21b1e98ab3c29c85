import { link, useAddress, withQuery } from '../address.ts'
import { ConfigTable } from '../parts/config-table.tsx'
import { Heading } from '../parts/layout.tsx'

export function BrokerPage() {
  const { id = '' } = useAddress().query
  return (
    <>
      <Heading title={`Broker ${id}`} parent={['Cluster', link('cluster')]} />
      <ConfigTable path={withQuery('broker/configs', { id })} />
    </>
  )
}
