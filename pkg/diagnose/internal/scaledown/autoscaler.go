package scaledown

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// StatusFile is the path of Cluster Autoscaler's status in a bundle.
const StatusFile = "cluster/cluster-autoscaler-status.yaml"

// Autoscaler holds Cluster Autoscaler's status, version and flags, as far as the snapshot shows them.
type Autoscaler struct {
	// Status is empty if StatusErr is set.
	Status    autoscaler.Status
	StatusErr error
	// controller is the pod or Deployment that runs Cluster Autoscaler. Its Source is empty if none was found.
	controller report.Evidence
	Tag        string // the tag of its image, or "" if unknown
	Settings   autoscaler.Settings
	// FlagsKnown is set if Cluster Autoscaler's command line was read.
	FlagsKnown bool
	// Started is when the pod with these settings was created; zero without one.
	Started time.Time
	// args are those that Settings were parsed from, if FlagsKnown.
	args []string
	// userFlags are the flags that the user passed with --autoscaler-args.
	userFlags map[string]string
	// Hosted is set if a cloud provider runs Cluster Autoscaler, with defaults of its own.
	Hosted   bool
	provider support.Provider
	// matches assign the nodes to node groups. They are empty if there are too many nodes and groups to compare.
	matches autoscaler.Matches
}

// Autoscaler returns Cluster Autoscaler's status, version and flags. It reads them from the snapshot on the first call.
func (c *Cluster) Autoscaler() *Autoscaler {
	if c.autoscaler == nil {
		c.autoscaler = c.readAutoscaler()
	}
	return c.autoscaler
}

// readAutoscaler reads Cluster Autoscaler's status ConfigMap, version and flags, and matches the nodes to its node groups. Without a pod
// or Deployment, it assumes the version of the API server and the provider's default flags.
func (c *Cluster) readAutoscaler() *Autoscaler {
	version, _ := autoscaler.VersionOf(c.Snap.Manifest().Server)
	version.Guessed = true
	scaler := &Autoscaler{Settings: autoscaler.ParseArgs(c.options.AutoscalerArgs, version)}
	scaler.userFlags = scaler.Settings.Set
	text, err := c.Snap.File(StatusFile)
	if err == nil {
		scaler.Status, err = autoscaler.ParseStatus(text)
	}
	scaler.StatusErr = err
	c.readAutoscalerController(scaler, version)
	if scaler.controller.Source == "" {
		scaler.applyProviderDefaults(c.findProvider(support.ClusterAutoscaler), c.options.AutoscalerArgs)
	}
	scaler.Status.Groups = autoscaler.MergeGroups(scaler.Status.Groups, scaler.Settings.Groups)
	c.matchNodesToGroups(scaler)
	return scaler
}

// readAutoscalerController stores in scaler the image tag, start time and flags of the first Cluster Autoscaler container that shows a
// command line, or else of the last container. version is used until an image tag shows the version.
func (c *Cluster) readAutoscalerController(scaler *Autoscaler, version autoscaler.Version) {
	for _, controller := range c.autoscalerContainers() {
		scaler.controller = report.Evidence{Source: controller.Source, Field: "image", Value: controller.Container.Image, Means: "the Cluster Autoscaler's controller"}
		if v, ok := autoscaler.VersionOf(ImageTag(controller.Container.Image)); ok {
			scaler.Tag = ImageTag(controller.Container.Image)
			version = v
		}
		args := append(append([]string{}, controller.Container.Command...), controller.Container.Args...)
		scaler.FlagsKnown = len(args) > 0
		scaler.Started = controller.Created
		scaler.args = append(args, c.options.AutoscalerArgs...)
		scaler.Settings = autoscaler.ParseArgs(scaler.args, version)
		if scaler.FlagsKnown {
			break
		}
	}
}

// autoscalerContainers returns the Cluster Autoscaler containers of active pods, followed by those of Deployments that have replicas.
func (c *Cluster) autoscalerContainers() []Controller {
	var out []Controller
	for i := range c.Pods {
		p := &c.Pods[i]
		if p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
			continue
		}
		if k, ok := autoscaler.IsController(p.Labels, p.Spec.Containers); ok {
			out = append(out, Controller{Source: "api:pods/" + p.Namespace + "/" + p.Name, Container: p.Spec.Containers[k], Created: p.CreationTimestamp.Time})
		}
	}
	deployments, err := c.Snap.Deployments()
	if err != nil {
		return out
	}
	for i := range deployments {
		d := &deployments[i]
		if k, ok := autoscaler.IsController(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers); ok && (d.Spec.Replicas == nil || *d.Spec.Replicas > 0) {
			out = append(out, Controller{Source: "api:deployments/" + d.Namespace + "/" + d.Name, Container: d.Spec.Template.Spec.Containers[k]})
		}
	}
	return out
}

// TooManyTies reports whether there are too many nodes and node groups to match every node against every group.
func (c *Cluster) TooManyTies(groups []autoscaler.Group) bool {
	return len(groups)*len(c.Nodes) > supply.MaxNodeGroupPairs
}

// matchNodesToGroups assigns the nodes that Karpenter does not manage to Cluster Autoscaler's node groups, and stores the result in scaler.
// A group that is known only from a --nodes flag gets its size from the matched nodes.
func (c *Cluster) matchNodesToGroups(scaler *Autoscaler) {
	groups := scaler.Status.Groups
	if len(groups) == 0 || c.TooManyTies(groups) {
		return
	}
	var nodes []*corev1.Node
	for _, n := range c.Nodes {
		if c.NodeOf(n).NotKarpenters() {
			nodes = append(nodes, n.Node)
		}
	}
	scaler.matches = autoscaler.Match(nodes, groups, c.NodesErr == nil)
	for i := range groups {
		if groups[i].Declared {
			groups[i].Health.Total = scaler.matches.Counts[i]
		}
	}
}

// applyProviderDefaults sets Cluster Autoscaler's settings to the cloud provider's default flags, overridden by the user's arguments.
func (a *Autoscaler) applyProviderDefaults(p support.Provider, userArgs []string) {
	var args []string
	for flag, value := range p.Values(a.Settings.Version.Release()) {
		args = append(args, "--"+string(flag)+"="+value)
	}
	a.provider = p
	a.Hosted = p.Hosted()
	a.Settings = autoscaler.ParseArgs(append(args, userArgs...), a.Settings.Version)
	a.Settings.Set = a.userFlags // the provider's defaults do not count as flags that were set
}

// Runs reports whether there is evidence of a Cluster Autoscaler: its pod or Deployment, a --nodes flag, or its status ConfigMap.
func (a *Autoscaler) Runs() bool {
	return a.controller.Source != "" || len(a.Settings.Groups) > 0 || a.StatusErr == nil || errors.Is(a.StatusErr, autoscaler.ErrNothingYet)
}

// StatusSource returns the reference to Cluster Autoscaler's status ConfigMap, for use as the source of evidence.
func (a *Autoscaler) StatusSource() string {
	return "api:configmaps/" + cmp.Or(a.Status.Namespace, "kube-system") + "/cluster-autoscaler-status"
}

// EmptiedNode returns how this version of Cluster Autoscaler treats a drained node while it simulates the node's removal.
func (a *Autoscaler) EmptiedNode() autoscaler.Emptied { return a.Settings.Version.Emptied() }

// Logs returns the kubectl logs command for Cluster Autoscaler, or nil if its pod or Deployment was not found.
func (a *Autoscaler) Logs() change.Steps {
	parts := strings.Split(strings.TrimPrefix(a.controller.Source, "api:"), "/")
	if len(parts) != 3 {
		return nil
	}
	resource := parts[0]
	namespace := parts[1]
	name := parts[2]
	return change.Inspect(namespace, "logs", resource+"/"+name)
}

// runningEvidence returns the evidence that Cluster Autoscaler runs: its status ConfigMap, or else its pod or Deployment.
func (a *Autoscaler) runningEvidence() report.Evidence {
	if a.StatusErr == nil {
		return report.Evidence{Source: a.StatusSource(), Field: "status.autoscalerStatus", Value: check.Truncate(a.Status.Running, 60), Means: "Cluster Autoscaler last updated this status at " + check.UTC(a.Status.Time)}
	}
	return a.controller
}

// maxStatusAge is the age above which Cluster Autoscaler's status is out of date. It is written at every scan, by default every 10s.
const maxStatusAge = 10 * time.Minute

// Writes reports whether Cluster Autoscaler's status ConfigMap was read and is up to date, which shows that the autoscaler is running.
func (c *Cluster) Writes() bool {
	autoscaler := c.Autoscaler()
	return autoscaler.StatusErr == nil && !autoscaler.Stale(c.At)
}

// Stale reports whether Cluster Autoscaler's status was last updated more than 10 minutes before the given time.
func (a *Autoscaler) Stale(at time.Time) bool {
	return a.StatusErr == nil && !a.Status.Time.IsZero() && at.Sub(a.Status.Time) > maxStatusAge
}

// NoteAutoscaler records in c.Gaps what is not known about Cluster Autoscaler: a missing or stale status, and unread or invalid flags.
func (c *Cluster) NoteAutoscaler() {
	scaler := c.Autoscaler()
	if len(scaler.Settings.Groups) > 0 {
		c.NoteStatus("node groups are taken from --nodes, and their state is unknown")
	} else {
		c.NoteStatus("node group membership, minimum size and state are unknown")
	}
	if scaler.Stale(c.At) {
		c.Gaps.AddText("current Cluster Autoscaler status", "last updated at "+check.UTC(scaler.Status.Time)+", "+check.FormatDuration(c.At.Sub(scaler.Status.Time))+" ago; Cluster Autoscaler may not be running", "node group sizes and states may be out of date", "check that the Cluster Autoscaler pod is running")
	}
	if !scaler.FlagsKnown {
		c.noteUnknownAutoscalerFlags(scaler)
	}
	var invalid []string
	for _, arg := range scaler.Settings.Invalid {
		flag, _, _ := strings.Cut(arg, "=") // the value can be any text, even a secret
		invalid = append(invalid, flag)
	}
	if len(invalid) > 0 {
		c.Gaps.AddText("invalid Cluster Autoscaler flags", "cannot parse the value of "+check.JoinFirstFew(sortedUnique(invalid)), "their defaults were assumed", "")
	}
}

// noteUnknownAutoscalerFlags records in c.Gaps why Cluster Autoscaler's command line is unknown, and how the user can supply it.
func (c *Cluster) noteUnknownAutoscalerFlags(scaler *Autoscaler) {
	reason := "no Cluster Autoscaler pod or Deployment was found"
	if scaler.controller.Source != "" {
		reason = strings.TrimPrefix(scaler.controller.Source, "api:") + " shows no command line"
	}
	consequence := "defaults were assumed, so findings that depend on a flag are at most likely"
	fix := "collect its pod or Deployment with the arguments, or pass them in --autoscaler-args"
	if scaler.Hosted {
		reason = "the provider runs it outside the cluster"
		fix = scaler.provider.Settings
	}
	if scaler.Unpublished(autoscaler.FlagUtilization) {
		consequence = scaler.provider.Name + " removes more nodes than the assumed defaults do"
	}
	c.Gaps.AddText("Cluster Autoscaler flags", reason, consequence, fix)
}

// NoteStatus records in c.Gaps that Cluster Autoscaler's status could not be read, if so. consequence says what is unknown as a result.
func (c *Cluster) NoteStatus(consequence string) {
	switch err := c.Autoscaler().StatusErr; {
	case errors.Is(err, fs.ErrNotExist):
		c.Gaps.AddText(StatusFile, "not found", consequence, "")
	case errors.Is(err, autoscaler.ErrNothingYet): // it was read
		c.Gaps.AddError(StatusFile, err, consequence, "")
	default:
		c.Gaps.AddError(StatusFile, err, consequence, "get configmaps such as kube-system/cluster-autoscaler-status")
	}
}

// Setting returns the evidence for a flag of Cluster Autoscaler: its value from --autoscaler-args or from the controller's command line,
// or else defaultValue. meaning explains the flag's effect to the user.
func (a *Autoscaler) Setting(flag, defaultValue, meaning string) report.Evidence {
	if text, ok := a.userFlags[flag]; ok {
		return report.Evidence{Source: "flag:--autoscaler-args", Field: "--" + flag, Value: check.Truncate(text, 60), Means: meaning}
	}
	if text, ok := a.Settings.Set[flag]; ok {
		return report.Evidence{Source: a.controller.Source, Field: "--" + flag, Value: check.Truncate(text, 60), Means: meaning}
	}
	source := a.controller.Source
	if !a.FlagsKnown {
		source = "assumed:default of the Cluster Autoscaler"
	}
	if _, providerDefault := a.provider.Values(a.Settings.Version.Release())[support.Feature(flag)]; providerDefault {
		source = "assumed:default of " + a.provider.Name
	}
	return report.Evidence{Source: source, Field: "--" + flag, Value: defaultValue, Means: meaning + " (the default)"}
}

// FlagConfidence returns the highest confidence for a finding that depends on the flag. It is lower if the flag's value is only assumed.
func (a *Autoscaler) FlagConfidence(flag string) report.Confidence {
	switch _, stated := a.userFlags[flag]; {
	case a.Unpublished(flag):
		return report.Possible
	case flag != "" && !a.FlagsKnown && !stated:
		return report.Likely
	}
	return report.Proven
}

// Unpublished reports whether the cloud provider is known to use another value for the flag than the assumed default. It is false if the
// user passed the flag with --autoscaler-args.
func (a *Autoscaler) Unpublished(flag string) bool {
	_, stated := a.userFlags[flag]
	return !stated && slices.Contains(a.provider.Unpublished, support.Feature(flag))
}

// IsAutoscalerEvent reports whether Cluster Autoscaler recorded the event.
func IsAutoscalerEvent(e corev1.Event) bool {
	return e.Source.Component == autoscaler.EventSource || e.ReportingController == autoscaler.EventSource
}

// NodeGroups returns the sorted names of Cluster Autoscaler's node groups, each shortened to its last path segment if that is unique.
func (c *Cluster) NodeGroups() []string {
	return sortedUnique(shortGroupNames(c.Autoscaler().Status.Groups))
}

// shortGroupNames returns, in order, the last path segment of each group's name, or the full name if that segment is empty or not unique.
func shortGroupNames(groups []autoscaler.Group) []string {
	counts := map[string]int{}
	for _, g := range groups {
		counts[g.Name[strings.LastIndex(g.Name, "/")+1:]]++
	}
	var out []string
	for _, g := range groups {
		name := g.Name[strings.LastIndex(g.Name, "/")+1:]
		if name == "" || counts[name] > 1 {
			name = g.Name
		}
		out = append(out, name)
	}
	return out
}

// AutoscalerNote returns a message that Cluster Autoscaler is running but its status, which lists the node groups, could not be read. It
// returns "" if the status was read or no Cluster Autoscaler was detected.
func (c *Cluster) AutoscalerNote() string {
	autoscaler := c.Autoscaler()
	if autoscaler.StatusErr == nil || !autoscaler.Runs() {
		return ""
	}
	evidence := "its status shows it"
	if autoscaler.controller.Source != "" {
		evidence = strings.TrimPrefix(autoscaler.controller.Source, "api:")
	}
	if errors.Is(autoscaler.StatusErr, fs.ErrNotExist) {
		return fmt.Sprintf("Cluster Autoscaler is running (%s), but neither a status nor a --nodes argument names its node groups: explain a node, or pass --autoscaler-args nodes=MIN:MAX:NAME", evidence)
	}
	return fmt.Sprintf("Cluster Autoscaler is running (%s) and has no disruption budgets; its node groups are listed in %s: %s", evidence, StatusFile, check.Truncate(autoscaler.StatusErr.Error(), 200))
}

// GroupNamed finds a node group of Cluster Autoscaler by its full name, or by the end of its path if only one group matches.
func (c *Cluster) GroupNamed(name string) (*autoscaler.Group, bool) {
	var found []*autoscaler.Group
	groups := c.Autoscaler().Status.Groups
	for i := range groups {
		if groups[i].Name == name {
			return &groups[i], true
		}
		if strings.HasSuffix(groups[i].Name, "/"+name) {
			found = append(found, &groups[i])
		}
	}
	if len(found) != 1 || name == "" {
		return nil, false
	}
	return found[0], true
}
