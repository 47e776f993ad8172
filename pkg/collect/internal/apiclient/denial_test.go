package apiclient

import (
	"net/http"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func TestDenialThatNoRoleCanLift(t *testing.T) {
	const denied = `nodes "n1" is forbidden: User "ada" cannot get resource "nodes/proxy" in API group "" at the cluster scope`
	for authorizer, want := range map[string]string{
		``: snapshot.ReasonForbidden,
		`: RBAC: clusterrole.rbac.authorization.k8s.io "denied" not found`:               snapshot.ReasonForbidden,
		`: requires one of ["container.nodes.proxy"] permission(s).`:                     snapshot.ReasonForbidden,
		`: GKE Warden authz [denied by managed-namespaces-limitation]: access is denied`: snapshot.ReasonRefused,
		`: User does not have access to the resource in Azure. Update role assignment.`:  snapshot.ReasonForbidden,
		`: the kubelet API is closed to ada`:                                             snapshot.ReasonRefused,
	} {
		reason, detail := ReasonOf(&StatusError{Code: http.StatusForbidden, Message: denied + authorizer}, ProxyRight)
		if reason != want || strings.Contains(detail, "ada") {
			t.Errorf("%q: %s, %s", authorizer, reason, detail)
		}
	}
	const inNamespace = `events is forbidden: User "ada" cannot list resource "events" in API group "" in the namespace "a": closed`
	if reason, detail := describeForbidden(inNamespace, "list events"); reason != snapshot.ReasonForbidden || !strings.HasSuffix(detail, "(closed)") {
		t.Errorf("a list: %s, %s", reason, detail)
	}
}
