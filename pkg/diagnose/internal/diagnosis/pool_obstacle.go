package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// PoolCause words what keeps a NodePool from launching a node for a pod. Its Headline follows the name of the pool, and its Key tells
// obstacles of one reason apart. Its fix has no edit.
type PoolCause struct {
	Cause
	Figures []report.Figure
	Because []report.Evidence
	// Tolerable are the taints of a pool that the pod has asked for, if a toleration is all that it lacks.
	Tolerable []corev1.Taint
}

// PoolCauseOf words the first obstacle of a fit, which must have one.
func PoolCauseOf(fit supply.Fit, pod *corev1.Pod) PoolCause {
	obstacle := fit.Obstacles[0]
	c := poolCause{pool: fit.Pool, pod: pod, obstacle: obstacle,
		Headline: obstacle.String()}
	switch obstacle.Kind {
	case supply.PoolDeleting:
		c.deleting()
	case supply.PoolNotReady:
		c.notReady()
	case supply.PoolStatic:
		c.static()
	case supply.PoolLabel:
		c.label()
	case supply.PodIgnored:
		c.ignored()
	case supply.PoolTaint:
		c.taint(fit)
	case supply.PoolVolume:
		c.volume()
	case supply.PoolAffinity:
		c.affinity()
	case supply.PoolLimit:
		c.limit()
	case supply.PoolLacksDevice, supply.PoolTooSmall:
		c.instanceTypes(fit)
	case supply.LaunchFailed, supply.OtherLaunchFailed:
		c.launchFailed()
	case supply.NodeNotJoined:
		c.nodeNotJoined()
	case supply.PoolRejects:
		c.rejected()
	}
	if obstacle.Event != nil {
		c.Because = append(c.Because, facts.EventEvidence(*obstacle.Event, "why no node is added"))
	}
	mayNotSuffice := fit.Doubt != "" && (obstacle.Kind == supply.PoolTaint || obstacle.Kind == supply.PoolLimit)
	if obstacle.Inferred || mayNotSuffice || fit.Choice.IsGuessed {
		c.Confidence = report.Likely
	}
	return c.PoolCause
}

// poolCause builds a [PoolCause].
type poolCause struct {
	PoolCause
	pool     *karpenter.NodePool
	pod      *corev1.Pod
	obstacle supply.PoolObstacle
}

// maxPoolRow limits a row that quotes a field or a message.
const maxPoolRow = 200

func (c *poolCause) title() string { return "NodePool " + c.pool.Name }

func (c *poolCause) addCause(format string, args ...any) {
	c.Figures = append(c.Figures, report.FigureCause.Row(check.Truncate(fmt.Sprintf(format, args...), maxPoolRow)))
}

func (c *poolCause) cite(field, value, means string) {
	c.Because = append(c.Because, report.Evidence{Source: "api:nodepools.karpenter.sh/" + c.pool.Name, Field: field, Value: check.Clip(value), Means: means})
}

func (c *poolCause) citePod(field, value, means string) {
	c.Because = append(c.Because, report.Evidence{Source: "api:pods/" + c.pod.Namespace + "/" + c.pod.Name, Field: field, Value: check.Clip(value), Means: means})
}

// advise sets a fix that needs a decision, with the command that shows the pool.
func (c *poolCause) advise(short, format string, args ...any) {
	c.ShortFix = short
	c.Remedy = check.Remedy{Action: report.ActionFix, Summary: fmt.Sprintf(format, args...), Steps: change.Get(change.NodePool(c.pool.Name))}
}

func (c *poolCause) deleting() {
	c.Reason = "NodePoolDeleting"
	c.cite("metadata.deletionTimestamp", check.UTC(c.pool.DeletionTimestamp.Time), "Karpenter launches no node from such a NodePool")
	c.advise("select another NodePool", "Move the pod to another NodePool, or recreate %s once it is gone.", c.title())
}

func (c *poolCause) notReady() {
	c.Reason = "NodePoolNotReady"
	condition := c.obstacle.Condition
	why := cmp.Or(condition.Message, condition.Reason)
	c.cite("status.conditions["+condition.Type+"]", fmt.Sprintf("%s %s: %s", condition.Status, condition.Reason, condition.Message), "Karpenter ignores a NodePool that is not Ready")
	class := c.pool.Spec.Template.Spec.NodeClassRef
	if condition.Type != supply.NodeClassReady || class.Kind == "" || class.Name == "" {
		c.addCause("%s is %s: %s", condition.Type, condition.Status, why)
		c.ShortFix = "repair the NodePool"
		c.Remedy = check.Next("Repair "+c.title()+". Karpenter ignores it until then.", change.Describe(change.NodePool(c.pool.Name)))
		return
	}
	c.addCause("node class %s: %s", class.Name, why)
	if condition.Reason == "NodeClassNotFound" {
		c.advise("create the node class", "Create %s %s, or correct spec.template.spec.nodeClassRef of %s.", class.Kind, class.Name, c.title())
		return
	}
	c.ShortFix = "repair the node class"
	c.Remedy = check.Next("Repair the node class. Karpenter ignores the pool until then.", describeNodeClass(class))
}

func describeNodeClass(class karpenter.NodeClassRef) change.Steps {
	return change.InspectNamed("", "describe", []string{strings.ToLower(class.Kind), class.Name})
}

func (c *poolCause) static() {
	c.Reason = "NodePoolStatic"
	c.Headline = "is static"
	replicas := *c.pool.Spec.Replicas
	c.addCause("spec.replicas is %d, and a static pool adds no node for a Pending pod", replicas)
	c.cite("spec.replicas", fmt.Sprint(replicas), "the NodePool keeps this number of nodes")
	c.advise("raise the pool's replicas", "If %s may have more than %s, raise its spec.replicas. Otherwise, free capacity on its nodes.", c.title(), check.Plural(int(replicas), "node"))
}

// citeOffered quotes the pool's own label or requirement that excludes the pod.
func (c *poolCause) citeOffered() {
	offered := c.obstacle.Offered
	c.cite(offered.Field, offered.String(), "what the NodePool's nodes can have")
}

func (c *poolCause) label() {
	required := c.obstacle.Required
	offered := c.obstacle.Offered
	c.Reason = "NodePoolLabel"
	c.Key = required.String()
	field := "spec.affinity.nodeAffinity"
	if _, isSelector := c.pod.Spec.NodeSelector[required.Requirement.Key]; isSelector {
		field = "spec.nodeSelector"
	}
	c.citePod(field, required.String(), "what its node has to have")
	switch offered.Field {
	case "":
		c.cite(supply.LabelsField, "(absent)", "neither the labels nor the requirements define "+required.Requirement.Key)
		c.undefinedLabel()
	case supply.RequirementsField:
		c.citeOffered()
		c.addCause("the pod selects %s, and the pool's requirements have %s", required, offered)
		c.advise("widen the NodePool", "Correct the pod's selector, or allow %s in %s of %s. Any pod of that pool can then get such a node.", required, offered.Field, c.title())
		if requirement.NormalizeLabel(required.Requirement.Key) == corev1.LabelTopologyZone {
			c.Remedy.Summary += " Its node class needs a subnet there."
		}
	default:
		c.citeOffered()
		c.addCause("the pod selects %s, and the pool's nodes have %s", required, offered)
		c.adviseSelector(offered.String())
	}
}

func (c *poolCause) adviseSelector(label string) {
	c.advise("correct the selector", "If the pod is meant for %s, select %s in its template. Otherwise, add a NodePool with %s.", c.title(), label, c.obstacle.Required)
}

// undefinedLabel does not advise adding the label to the pool, because that drifts all of its nodes.
func (c *poolCause) undefinedLabel() {
	if similar := c.obstacle.Similar.Text; similar != "" {
		c.addCause("the pod selects %s, and the pool's nodes have %s", c.obstacle.Required, similar)
		c.adviseSelector(similar)
		return
	}
	c.advise("correct the selector", "Correct or remove the selector in the pod template, or add a NodePool with %s. A new label on %s would replace all its nodes.", c.obstacle.Required, c.title())
}

func (c *poolCause) taint(fit supply.Fit) {
	var taints []string
	for _, taint := range c.obstacle.Taints {
		taints = append(taints, taint.ToString())
	}
	c.Reason = "NodePoolTaint"
	c.Key = strings.Join(taints, ",")
	c.citePod("spec.tolerations", "(no match)", "the pod does not tolerate "+check.Join(taints))
	c.cite("spec.template.spec.taints", c.Key, "every node of the NodePool has this")
	switch {
	case slices.ContainsFunc(c.obstacle.Taints, isConditionTaint):
		c.advise("use startupTaints", "If an agent removes %s from a new node, move it from taints to startupTaints in %s. That replaces the pool's nodes.", check.Join(taints), c.title())
	case slices.ContainsFunc(c.obstacle.Taints, isSystemTaint):
		c.advise("add a NodePool", "Add a NodePool for workloads. The taint %s reserves %s for system pods.", check.Join(taints), c.title())
	case fit.Choice.IsAskedFor && !fit.Choice.SingledOut:
		c.advise("add a toleration", "Tolerate the taint of the NodePool that the pod is meant for. For %s, that is %s.", c.title(), check.Join(taints))
	case !fit.Choice.SingledOut:
		c.advise("add a NodePool", "Add a NodePool without a taint. Tolerate %s only if the pod is meant for %s.", check.Join(taints), c.title())
	default:
		c.ShortFix = "add a toleration"
		c.Remedy = check.Remedy{Summary: fmt.Sprintf("Add a toleration for %s to the pod's spec.", check.Join(taints))}
		if len(fit.Obstacles) > 1 {
			c.Remedy.Summary += " That alone is not enough."
			return
		}
		if fit.Doubt != "" {
			c.Remedy.Summary += " That may not be enough: " + fit.Doubt + "."
			return
		}
		c.Tolerable = c.obstacle.Taints
	}
}

func isSystemTaint(taint corev1.Taint) bool { return supply.IsSystemTaint(taint.Key) }

// isConditionTaint reports whether a taint says that a node cannot run pods yet, or any more.
func isConditionTaint(taint corev1.Taint) bool {
	domain, name := path.Split(taint.Key)
	return domain == "node.kubernetes.io/" || domain == "node.cloudprovider.kubernetes.io/" || strings.HasSuffix(name, "not-ready")
}

func (c *poolCause) volume() {
	required := c.obstacle.Required
	place := check.Join(required.Requirement.Values)
	c.Reason = "NodePoolVolumeZone"
	c.Key = required.String()
	c.Headline = "does not allow its volume's zone"
	c.citeOffered()
	c.advise("allow the volume's zone", "Allow %s in %s of %s, and give its node class a subnet there.", place, c.obstacle.Offered.Field, c.title())
	if unbound := c.obstacle.Unbound; len(unbound) > 0 {
		var claims []string
		for _, claim := range unbound {
			claims = append(claims, fmt.Sprintf("StorageClass %s of PVC %s", ptr.Deref(claim.Spec.StorageClassName, "(default)"), claim.Name))
		}
		c.addCause("%s allows only %s, and the pool has %s", strings.Join(claims, " or "), place, c.obstacle.Offered)
		c.Alternatives = check.Alternatives("The PVC has no volume yet, so you can recreate it with a StorageClass that allows one of the pool's zones.")
		return
	}
	c.addCause("the volume is in %s, and the pool has %s", place, c.obstacle.Offered)
	if c.obstacle.Volume != "" {
		c.Because = slices.Insert(c.Because, 0, report.Evidence{Source: "api:persistentvolumes/" + c.obstacle.Volume, Field: "spec.nodeAffinity", Value: required.String(), Means: "where the volume is"})
	}
}

func (c *poolCause) affinity() {
	misfit := c.obstacle.Misfit
	c.Reason = "NodePoolPodAffinity"
	c.Key = misfit.Key
	c.cite("spec.template", misfit.Key, "no value that a new node can have for this label suits the pod")
	if misfit.Predicate == podfit.PodAffinity {
		c.addCause("a new node %s", misfit)
		c.citePod("spec.affinity.podAffinity", misfit.Key, "its node has to share this label with a selected pod")
		c.advise("relax the pod affinity", "Make room beside the pods that the pod affinity selects, or make that affinity preferred instead of required.")
		return
	}
	other := misfit.ConflictingPod
	owner := c.pod
	if misfit.ByOtherPod {
		owner = other
	}
	c.addCause("each %s of the pool has a conflicting pod, such as %s/%s", misfit.Key, other.Namespace, other.Name)
	c.Because = append(c.Because, report.Evidence{
		Source: "api:pods/" + owner.Namespace + "/" + owner.Name, Field: "spec.affinity.podAntiAffinity", Value: misfit.Key, Means: "the two pods cannot share this label",
	})
	c.advise("relax the anti-affinity", "Relax the anti-affinity of pod %s/%s in its template, or allow another %s in %s.", owner.Namespace, owner.Name, misfit.Key, c.title())
}

func (c *poolCause) limit() {
	c.Reason = "NodePoolLimitExceeded"
	c.Headline = "would exceed its limits with a new node"
	names := c.obstacle.Resources
	if len(names) == 0 { // the event does not say which
		names = slices.Sorted(maps.Keys(c.pool.Spec.Limits))
	}
	var usage, fields []string
	for _, name := range names {
		used, _ := supply.UsedByPool(c.pool, name)
		limit := c.pool.Spec.Limits[name]
		field := "spec.limits." + string(name)
		fields = append(fields, field)
		usage = append(usage, fmt.Sprintf("%s of limits.%s: %s", &used, name, &limit))
		c.cite(field, limit.String(), "Karpenter launches no node that would exceed this limit; "+used.String()+" is in use")
	}
	c.addCause("%s uses %s", c.title(), check.Join(usage))
	if supply.HasZeroLimit(c.pool, names) {
		c.advise("use another NodePool", "A limit of 0 turns %s off. Move the pod to another pool, or raise %s if that is not intended.", c.title(), check.Join(fields))
		return
	}
	c.advise("raise the NodePool limits", "Unless the cap is intended, raise %s of %s by the whole capacity of a node for this pod.", check.Join(fields), c.title())
}

func (c *poolCause) instanceTypes(fit supply.Fit) {
	if len(c.obstacle.Daemons) > 0 {
		c.crowdedOut()
		return
	}
	amounts := amountsText(podfit.Requests(c.pod), c.obstacle.Resources)
	c.Reason = "NoInstanceType"
	c.Key = c.obstacle.ResourceNames()
	c.addCause("the pod requests %s, and the pool's requirements have %s", amounts, c.obstacle.Offered)
	c.citePod("spec.containers[*].resources.requests", amounts, "as the scheduler counts the pod")
	c.citeOffered()
	if c.obstacle.Kind == supply.PoolLacksDevice && fit.Choice.Device != "" { // it has GPUs of another manufacturer
		c.advise("add a GPU NodePool", "Correct the request, or add a NodePool whose instances have %s.", c.obstacle.ResourceNames())
		return
	}
	if c.obstacle.Kind == supply.PoolLacksDevice {
		c.advise("add a GPU NodePool", "Add a NodePool with GPU instances and a taint, and let the pod use it. In %s, other pods could take such a node.", c.title())
		return
	}
	c.advise("allow larger instances", "Request less, or allow larger instances in %s of %s. The pod and the DaemonSets must fit together.", supply.RequirementsField, c.title())
}
