package collect

import (
	"context"
	"net/url"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/tables/nodeclass"
)

var (
	ec2NodeClasses = nodeclass.EC2.Resource
	aksNodeClasses = nodeclass.AKS.Resource
)

// readNodeClasses lists the NodeClass kinds that NodeClaims refer to, if requested is set.
// EC2NodeClasses are also listed whenever a NodeClaim has drifted with the reason AMIDrift.
func (c *collector) readNodeClasses(ctx context.Context, requested bool) {
	claims := storedNodeClaims(c.store)
	for _, p := range nodeclass.Providers {
		if slices.ContainsFunc(claims, func(claim karpenter.NodeClaim) bool {
			drifted := claim.Condition(karpenter.ConditionDrifted)
			imageDrift := p == nodeclass.EC2 && drifted != nil && drifted.Reason == amiDrift
			return imageDrift || (requested && claim.Spec.NodeClassRef.Kind == p.Kind)
		}) {
			c.listNodeClasses(ctx, p)
		}
	}
}

const amiDrift = "AMIDrift"

func (c *collector) listNodeClasses(ctx context.Context, provider *nodeclass.Provider) {
	c.listWholeOnce(ctx, provider.Resource, "/apis/"+provider.Group+"/"+provider.Version+"/"+provider.Plural)
}

// The objects of GitOps tools, which plan -f compares with its files if it has no base revision.
const (
	helmReleases       = "helmreleases.helm.toolkit.fluxcd.io"
	fluxKustomizations = "kustomizations.kustomize.toolkit.fluxcd.io"
	argoApplications   = "applications.argoproj.io"
)

// comparedPaths are the lists that Request.Compared can add, by kind.
var comparedPaths = map[string]struct{ resource, path string }{
	"Job":                   {"jobs", "/apis/batch/v1/jobs"},
	"CronJob":               {"cronjobs", "/apis/batch/v1/cronjobs"},
	"ResourceQuota":         {"resourcequotas", "/api/v1/resourcequotas"},
	"VerticalPodAutoscaler": {vpas, "/apis/autoscaling.k8s.io/v1/verticalpodautoscalers"},
	"HelmRelease":           {helmReleases, "/apis/helm.toolkit.fluxcd.io/v2/helmreleases"},
	"Kustomization":         {fluxKustomizations, "/apis/kustomize.toolkit.fluxcd.io/v1/kustomizations"},
	"Application":           {argoApplications, "/apis/argoproj.io/v1alpha1/applications"},
}

// readComparedKind lists all objects of a kind, with their pod templates, for plan -f to compare with its files. It ignores kinds that are
// not in comparedPaths.
func (c *collector) readComparedKind(ctx context.Context, kind string) {
	if list, known := comparedPaths[kind]; known {
		c.settle(list.resource, c.list(ctx, list.resource, list.path, url.Values{}, ofNode))
	}
}

const priorityClasses = "priorityclasses"

// readPriorityClasses lists the classes that the new pods of plan -f or of a drain may name. The check says so itself if it needs them and they are missing.
func (c *collector) readPriorityClasses(ctx context.Context) {
	err := c.list(c.readingFor(ctx, unread.ForCheck), priorityClasses, "/apis/scheduling.k8s.io/v1/"+priorityClasses, url.Values{}, ofNode)
	c.store.setComplete(priorityClasses, err == nil)
	c.recordListGap(priorityClasses, "", err, false)
}

// readAllQuotas lists the ResourceQuotas that the pods of plan -f must pass.
func (c *collector) readAllQuotas(ctx context.Context) {
	list := comparedPaths["ResourceQuota"]
	err := c.list(c.readingFor(ctx, unread.ForCheck), list.resource, list.path, url.Values{}, ofNode)
	c.store.setComplete(list.resource, err == nil)
	c.recordListGap(list.resource, "", err, false)
}
