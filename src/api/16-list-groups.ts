/**
 * ListGroups: v0-5
 *
 * Behavior:
 * - Returns the groups that this node coordinates. A client with DESCRIBE on the cluster gets all of them; any other
 *   client gets only the groups that it may describe.
 *
 * Version notes:
 * - v4 adds group states (KIP-518), and v5 adds group types (KIP-848), both as filters and in the response.
 */
import { ListGroupsRequest, ListGroupsResponse } from '../../protocol/api/16-list-groups.ts'
import { mayOnCluster, rightTo } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const listGroups = (services: Services) =>
  handlerFor(ListGroupsRequest, ListGroupsResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      const listed = await services.groups.admin.listGroups(request)
      if (mayOnCluster(services, context, 'DESCRIBE')) return listed
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'GROUP')
      return { ...listed, groups: listed.groups.filter(({ groupId }) => mayDescribe(groupId)) }
    },
    refuse: (_request, errorCode) => ({ errorCode, groups: [] }),
  })
