package supply

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Karpenter's FailedScheduling event joins the errors of all NodePools. It checks a pool's limits before its taints and labels, leaves out
// pools that it cannot use, and is repeated only after five minutes (Karpenter 1.16, pkg/controllers/provisioning/scheduling).
var (
	poolOfError = lazyregexp.New(`\(NodePool=([a-z0-9.-]{1,253})[,)]|, NodePool=([a-z0-9.-]{1,253})[,)]|nodepool:? "([a-z0-9.-]{1,253})"`)
	labelError  = lazyregexp.New(`label "([^"]{1,317})" does not have known values`)
	limitError  = lazyregexp.New(`exceed limits|limits have been exhausted`)
	// sizeError may also follow from a limit, because Karpenter first drops the instance types that exceed the rest of one.
	sizeError = lazyregexp.New(`enough resources|required resources`)
	// offeringError says that no instance type has the labels, or none is offered with them.
	offeringError = lazyregexp.New(`met all requirements|met the scheduling requirements(?:,| or)|(?:has|had) (?:a|the) required offering|offering tuple`)
)

// errorOfPool returns the part of Karpenter's message that is about a NodePool. Without one, it returns the parts that name no pool.
// It leaves out taints, which the objects show.
func errorOfPool(message, pool string) string {
	var own, unnamed []string
	for part := range strings.SplitSeq(strings.TrimPrefix(message, "Failed to schedule pod, "), "; ") {
		if strings.Contains(part, "did not tolerate") {
			continue
		}
		if match := poolOfError().FindStringSubmatch(part); match == nil {
			unnamed = append(unnamed, part)
		} else if slices.Contains(match[1:], pool) {
			own = append(own, strings.TrimSuffix(part, " (NodePool="+pool+")"))
		}
	}
	if len(own) == 0 {
		own = unnamed
	}
	return strings.Join(own, "; ")
}

// reportedObstacles returns what Karpenter's FailedScheduling event adds to a fit, unless the objects contradict it.
func (p pendingPod) reportedObstacles(fit Fit, event *corev1.Event) []PoolObstacle {
	obstacle := PoolObstacle{Kind: PoolRejects, Message: errorOfPool(event.Message, fit.Pool.Name), Event: event, Inferred: true}
	if match := labelError().FindStringSubmatch(obstacle.Message); match != nil {
		if _, isDefinedNow := offeredLabels(p.snap, fit.Pool)[match[1]]; isDefinedNow {
			return nil
		}
	}
	namesLimit := limitError().MatchString(obstacle.Message)
	if obstacle.Message == "" || (namesLimit && (fit.Has(PoolLimit) || len(fit.Pool.Spec.Limits) == 0)) {
		return nil
	}
	if ofVolume, isAboutVolume := p.volumeObstacleIn(obstacle, fit.Pool); isAboutVolume && !fit.Has(PoolVolume, PoolLabel) {
		return ofVolume
	}
	if offeringError().MatchString(obstacle.Message) {
		obstacle.Narrowed = p.narrowedIn(obstacle.Message, fit.Pool)
	}
	if !namesLimit && !sizeError().MatchString(obstacle.Message) {
		return []PoolObstacle{obstacle}
	}
	// No limit causes the lack of a disk or of a device plugin's resource.
	lacking, shortage := p.shortageIn(obstacle.Message, fit.Pool)
	models := SmallestModelsFor(p.snap, fit.Pool.Name, p.pod)
	hasModel := len(models) > 0
	if shortage != nil && (shortage.Kind != OfInstanceType || !hasModel) {
		obstacle.Resources = lacking
		obstacle.Shortage = shortage
		return []PoolObstacle{obstacle}
	}
	if hasModel {
		obstacle.Resources = limitsExceededBy(fit.Pool, CapacityOf(models[0].Node))
	}
	switch {
	case len(obstacle.Resources) > 0 && fit.Has(PoolLimit), namesLimit && hasModel && len(obstacle.Resources) == 0:
		return nil
	case len(obstacle.Resources) > 0:
		obstacle.Kind = PoolLimit
		obstacle.Inferred = false
	case namesLimit:
		obstacle.Kind = PoolLimit
	}
	return []PoolObstacle{obstacle}
}
