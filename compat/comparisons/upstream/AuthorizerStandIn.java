import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsResponse;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;

/** Stands in for the Authorizer, through which tests write ACLs and wait for them. */
record AuthorizerStandIn(OdradekNode node) {
    public List<AclBinding> acls(AclBindingFilter filter) {
        return node.metadata.image().acls().acls().values().stream().map(StandardAcl::toBinding).filter(filter::matches).toList();
    }

    public List<?> createAcls(Object context, List<AclBinding> acls) throws IOException {
        var data = new CreateAclsRequestData().setCreations(acls.stream().map(CreateAclsRequest::aclCreation).toList());
        node.controller.send(new CreateAclsRequest.Builder(data).build());
        return Collections.nCopies(acls.size(), CompletableFuture.completedFuture(AclCreateResult.SUCCESS));
    }

    public List<?> deleteAcls(Object context, List<AclBindingFilter> filters) throws IOException {
        var data = new DeleteAclsRequestData().setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList());
        var response = (DeleteAclsResponse) node.controller.send(new DeleteAclsRequest.Builder(data).build());
        return response.filterResults().stream()
            .map(result -> result.matchingAcls().stream()
                .map(DeleteAclsResponse::aclBinding).map(AclDeleteResult.AclBindingDeleteResult::new).toList())
            .map(deleted -> CompletableFuture.completedFuture(new AclDeleteResult(deleted))).toList();
    }
}
