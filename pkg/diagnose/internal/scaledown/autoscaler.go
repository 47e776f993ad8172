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
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// StatusFile is where a bundle has the autoscaler's status.
const StatusFile = "cluster/cluster-autoscaler-status.yaml"

// Autoscaler is what is known of the Cluster Autoscaler itself.
type Autoscaler struct {
	// Status is empty where statusErr says why.
	Status    autoscaler.Status
	StatusErr error
	// controller is what shows that it runs; no source where nothing does.
	controller report.Evidence
	Tag        string // of its image; "" where that is not known
	Settings   autoscaler.Settings
	// FlagsKnown: its command line was read.
	FlagsKnown bool
	// Started is when the pod with these settings was created; zero without one.
	Started time.Time
	// args are those that Settings were parsed from, if FlagsKnown.
	args []string
	// stated are the flags that the user passed.
	stated map[string]string
	// Hosted: a cloud provider runs it, with defaults of its own.
	Hosted   bool
	provider support.Provider
	// matches tie the nodes to the groups. They are empty if there are too many of both.
	matches autoscaler.Matches
}

// Autoscaler reads what the snapshot tells of it, once.
func (c *Cluster) Autoscaler() *Autoscaler {
	if c.autoscaler == nil {
		c.autoscaler = c.readAutoscaler()
	}
	return c.autoscaler
}

func (c *Cluster) readAutoscaler() *Autoscaler {
	version, _ := autoscaler.VersionOf(c.Snap.Manifest().Server)
	version.Guessed = true
	s := &Autoscaler{Settings: autoscaler.ParseArgs(c.options.AutoscalerArgs, version)}
	s.stated = s.Settings.Set
	text, err := c.Snap.File(StatusFile)
	if err == nil {
		s.Status, err = autoscaler.ParseStatus(text)
	}
	s.StatusErr = err
	for _, k := range c.autoscalerContainers() {
		s.controller = report.Evidence{Source: k.Source, Field: "image", Value: k.Container.Image, Means: "the Cluster Autoscaler's controller"}
		if v, ok := autoscaler.VersionOf(ImageTag(k.Container.Image)); ok {
			s.Tag, version = ImageTag(k.Container.Image), v
		}
		args := append(append([]string{}, k.Container.Command...), k.Container.Args...)
		s.FlagsKnown, s.Started = len(args) > 0, k.Created
		s.args = append(args, c.options.AutoscalerArgs...)
		s.Settings = autoscaler.ParseArgs(s.args, version)
		if s.FlagsKnown {
			break
		}
	}
	if s.controller.Source == "" {
		s.host(c.findProvider(support.ClusterAutoscaler), c.options.AutoscalerArgs)
	}
	s.Status.Groups = autoscaler.MergeGroups(s.Status.Groups, s.Settings.Groups)
	c.matchNodes(s)
	return s
}

// autoscalerContainers are those of its controllers, of pods that run first.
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

// mostTies bounds how many pairs of a node and a group are compared.
const mostTies = 1 << 22

func (c *Cluster) TooManyTies(groups []autoscaler.Group) bool {
	return len(groups)*len(c.Nodes) > mostTies
}

// matchNodes also gives each declared group its size.
func (c *Cluster) matchNodes(s *Autoscaler) {
	groups := s.Status.Groups
	if len(groups) == 0 || c.TooManyTies(groups) {
		return
	}
	var nodes []*corev1.Node
	for _, n := range c.Nodes {
		if c.NodeOf(n).NotKarpenters() {
			nodes = append(nodes, n.Node)
		}
	}
	s.matches = autoscaler.Match(nodes, groups, c.NodesErr == nil)
	for i := range groups {
		if groups[i].Declared {
			groups[i].Health.Total = s.matches.Counts[i]
		}
	}
}

// host puts the provider's defaults beneath the stated arguments.
func (s *Autoscaler) host(p support.Provider, stated []string) {
	var args []string
	for flag, value := range p.Values(s.Settings.Version.Release()) {
		args = append(args, "--"+string(flag)+"="+value)
	}
	s.provider, s.Hosted = p, p.Hosted()
	s.Settings = autoscaler.ParseArgs(append(args, stated...), s.Settings.Version)
	s.Settings.Set = s.stated
}

// Runs: something shows that there is a Cluster Autoscaler.
func (s *Autoscaler) Runs() bool {
	return s.controller.Source != "" || len(s.Settings.Groups) > 0 || s.StatusErr == nil || errors.Is(s.StatusErr, autoscaler.ErrNothingYet)
}

// StatusSource is the ConfigMap of its status.
func (s *Autoscaler) StatusSource() string {
	return "api:configmaps/" + cmp.Or(s.Status.Namespace, "kube-system") + "/cluster-autoscaler-status"
}

// EmptiedNode is what becomes of a node in the simulation of its removal.
func (s *Autoscaler) EmptiedNode() autoscaler.Emptied { return s.Settings.Version.Emptied() }

// Logs reads what the autoscaler says; nil where its pods are not in the cluster.
func (s *Autoscaler) Logs() change.Steps {
	parts := strings.Split(strings.TrimPrefix(s.controller.Source, "api:"), "/")
	if len(parts) != 3 {
		return nil
	}
	return change.Inspect(parts[1], "logs", parts[0]+"/"+parts[2])
}

// shown is the evidence that it runs.
func (s *Autoscaler) shown() report.Evidence {
	if s.StatusErr == nil {
		return report.Evidence{Source: s.StatusSource(), Field: "status.autoscalerStatus", Value: check.Truncate(s.Status.Running, 60), Means: "Cluster Autoscaler last updated this status at " + check.UTC(s.Status.Time)}
	}
	return s.controller
}

// staleStatus is how old a status may be that tells of now. It is written every scan, 10 s by default.
const staleStatus = 10 * time.Minute

// Writes: its status is there and is of the last minutes, so that it runs.
func (c *Cluster) Writes() bool {
	s := c.Autoscaler()
	return s.StatusErr == nil && !s.Stale(c.At)
}

// Stale: the status is too old to tell of the moment.
func (s *Autoscaler) Stale(at time.Time) bool {
	return s.StatusErr == nil && !s.Status.Time.IsZero() && at.Sub(s.Status.Time) > staleStatus
}

// NoteAutoscaler leaves gaps for what is not known of it.
func (c *Cluster) NoteAutoscaler() {
	s := c.Autoscaler()
	if len(s.Settings.Groups) > 0 {
		c.NoteStatus("node groups are taken from --nodes, and their state is unknown")
	} else {
		c.NoteStatus("node group membership, minimum size and state are unknown")
	}
	if s.Stale(c.At) {
		c.Gaps.AddText("current Cluster Autoscaler status", "last updated at "+check.UTC(s.Status.Time)+", "+FormatDuration(c.At.Sub(s.Status.Time))+" ago; Cluster Autoscaler may not be running", "node group sizes and states may be out of date", "check that the Cluster Autoscaler pod is running")
	}
	if !s.FlagsKnown {
		reason := "no Cluster Autoscaler pod or Deployment was found"
		if s.controller.Source != "" {
			reason = strings.TrimPrefix(s.controller.Source, "api:") + " shows no command line"
		}
		costs, fix := "defaults were assumed, so findings that depend on a flag are at most likely", "collect its pod or Deployment with the arguments, or pass them in --autoscaler-args"
		if s.Hosted {
			reason, fix = "the provider runs it outside the cluster", s.provider.Settings
		}
		if s.Unpublished(autoscaler.FlagUtilization) {
			costs = s.provider.Name + " removes more nodes than the assumed defaults do"
		}
		c.Gaps.AddText("Cluster Autoscaler flags", reason, costs, fix)
	}
	var invalid []string
	for _, arg := range s.Settings.Invalid {
		flag, _, _ := strings.Cut(arg, "=") // the value can be any text, even a secret
		invalid = append(invalid, flag)
	}
	if len(invalid) > 0 {
		c.Gaps.AddText("invalid Cluster Autoscaler flags", "cannot parse the value of "+JoinFirstFew(sortedUnique(invalid)), "their defaults were assumed", "")
	}
}

// NoteStatus leaves a gap where there is no status to read.
func (c *Cluster) NoteStatus(costs string) {
	switch err := c.Autoscaler().StatusErr; {
	case errors.Is(err, fs.ErrNotExist):
		c.Gaps.AddText(StatusFile, "not found", costs, "")
	case errors.Is(err, autoscaler.ErrNothingYet): // it was read
		c.Gaps.AddError(StatusFile, err, costs, "")
	default:
		c.Gaps.AddError(StatusFile, err, costs, "get configmaps such as kube-system/cluster-autoscaler-status")
	}
}

// Setting is the evidence of a flag: as given, or its default.
func (s *Autoscaler) Setting(flag, value, means string) report.Evidence {
	if text, ok := s.stated[flag]; ok {
		return report.Evidence{Source: "flag:--autoscaler-args", Field: "--" + flag, Value: check.Truncate(text, 60), Means: means}
	}
	if text, ok := s.Settings.Set[flag]; ok {
		return report.Evidence{Source: s.controller.Source, Field: "--" + flag, Value: check.Truncate(text, 60), Means: means}
	}
	source := s.controller.Source
	if !s.FlagsKnown {
		source = "assumed:default of the Cluster Autoscaler"
	}
	if _, own := s.provider.Values(s.Settings.Version.Release())[support.Feature(flag)]; own {
		source = "assumed:default of " + s.provider.Name
	}
	return report.Evidence{Source: source, Field: "--" + flag, Value: value, Means: means + " (the default)"}
}

// FlagConfidence is the confidence that a flag leaves: its value may be another one.
func (s *Autoscaler) FlagConfidence(flag string) report.Confidence {
	switch _, stated := s.stated[flag]; {
	case s.Unpublished(flag):
		return report.Possible
	case flag != "" && !s.FlagsKnown && !stated:
		return report.Likely
	}
	return report.Proven
}

// Unpublished reports whether the provider is known to run with another value than the assumed one.
func (s *Autoscaler) Unpublished(flag string) bool {
	_, stated := s.stated[flag]
	return !stated && slices.Contains(s.provider.Unpublished, support.Feature(flag))
}

// AutoscalerEvent: the Cluster Autoscaler wrote it.
func AutoscalerEvent(e corev1.Event) bool {
	return e.Source.Component == autoscaler.EventSource || e.ReportingController == autoscaler.EventSource
}

// NodeGroups are the names of the Cluster Autoscaler's node groups as they can
// be asked for: their last part where that is of one group alone.
func (c *Cluster) NodeGroups() []string {
	return sortedUnique(shortNames(c.Autoscaler().Status.Groups))
}

// shortNames are in the order of the groups.
func shortNames(groups []autoscaler.Group) []string {
	alike := map[string]int{}
	for _, g := range groups {
		alike[g.Name[strings.LastIndex(g.Name, "/")+1:]]++
	}
	var out []string
	for _, g := range groups {
		name := g.Name[strings.LastIndex(g.Name, "/")+1:]
		if name == "" || alike[name] > 1 {
			name = g.Name
		}
		out = append(out, name)
	}
	return out
}

// AutoscalerNote says that an autoscaler runs whose node groups are not known;
// "" where none shows, or they are.
func (c *Cluster) AutoscalerNote() string {
	s := c.Autoscaler()
	if s.StatusErr == nil || !s.Runs() {
		return ""
	}
	shown := "its status shows it"
	if s.controller.Source != "" {
		shown = strings.TrimPrefix(s.controller.Source, "api:")
	}
	if errors.Is(s.StatusErr, fs.ErrNotExist) {
		return fmt.Sprintf("Cluster Autoscaler is running (%s), but neither a status nor a --nodes argument names its node groups: explain a node, or pass --autoscaler-args nodes=MIN:MAX:NAME", shown)
	}
	return fmt.Sprintf("Cluster Autoscaler is running (%s) and has no disruption budgets; its node groups are listed in %s: %s", shown, StatusFile, check.Truncate(s.StatusErr.Error(), 200))
}

// GroupNamed finds a group by its whole name, or by the last part of it.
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
