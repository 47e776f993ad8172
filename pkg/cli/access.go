package cli

import (
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

// accessOptions bound how a cluster is read, and say how node pods are made.
type accessOptions struct {
	access     string
	values     []string // that access may have
	pullPolicy string
	dryRun     string
	via        string
	sample     *pflag.Flag
	accessFlag *pflag.Flag
	pods       collect.NodePods
	noInspect  bool
	// fromVariable says that accessVariable has replaced the default of access.
	fromVariable bool
	// forwardAccess is --access of a command that reads no node.
	forwardAccess string

	namespaceFlag       *pflag.Flag
	labels, annotations []string
}

// accessVariable sets the default of --access, so that a team can make the plugin read-only.
const accessVariable = "NODERES_ACCESS"

var (
	accessValues = []string{string(collect.AccessAPI), string(collect.AccessExec), string(collect.AccessNode)}
	dryRunValues = []string{"none", "client", "server"}
	pullPolicies = []string{string(corev1.PullAlways), string(corev1.PullIfNotPresent), string(corev1.PullNever)}
)

func (o *accessOptions) addFlags(cmd *cobra.Command, agents cobra.CompletionFunc) {
	o.add(cmd, agents, accessValues, collect.AccessNode, "api (read-only), exec (also runs commands in the containers) or node (also starts a short-lived debug pod)")
	o.addInspectFlag(cmd)
}

func (o *accessOptions) addInspectFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().BoolVar(&o.noInspect, "no-inspect", false, "Do not read the logs, ConfigMaps and command lines of the selected containers. By default, only known error signatures and sizing flags such as -Xmx are kept from them")
	setFlagGroup(cmd.PersistentFlags(), inputFlags, "no-inspect")
}

// addTableFlags are for tables, which make no pod unless they are told to.
func (o *accessOptions) addTableFlags(cmd *cobra.Command, agents cobra.CompletionFunc) {
	o.add(cmd, agents, accessValues, collect.AccessAPI,
		"api (read-only), exec (also runs a command in up to 100 pods) or node (starts a short-lived debug pod on each node that is read; see --max-nodes)")
}

// add adds them; agents completes what may be read through.
func (o *accessOptions) add(cmd *cobra.Command, agents cobra.CompletionFunc, values []string, usual collect.Access, usage string) {
	o.values = values
	flags := cmd.PersistentFlags()
	flags.StringVar(&o.access, "access", string(usual), usage+". $"+accessVariable+" overrides the default")
	if value := os.Getenv(accessVariable); value != "" {
		o.access, o.fromVariable = value, true
	}
	flags.DurationVar(&o.pods.Sample, "sample", 5*time.Second, "Time between the two counter samples that rates are computed from; 0 takes one sample. If not set, explain takes one sample if no container of its subject runs")
	o.sample, o.accessFlag = flags.Lookup("sample"), flags.Lookup("access")
	flags.StringVar(&o.via, "via", "", "Read node files through an existing pod instead of a debug pod: ds/NAMESPACE/NAME or pod/NAMESPACE/NAME. The pod needs a shell and must mount the host's /, or /proc and /sys, as node-exporter does")
	flags.StringVar(&o.pods.Namespace, "node-pod-namespace", nodepod.DefaultNamespace, "Namespace of the debug pod. Its Pod Security level must allow privileged pods. $"+namespaceVariable+" overrides the default")
	o.namespaceFlag = flags.Lookup("node-pod-namespace")
	flags.StringSliceVar(&o.labels, "node-pod-labels", nil, "Labels to add to the debug pod, such as team=sre,env=prod. Default: $"+labelsVariable)
	flags.StringSliceVar(&o.annotations, "node-pod-annotations", nil, "Annotations to add to the debug pod, as KEY=VALUE pairs. Default: $"+annotationsVariable)
	flags.StringVar(&o.pods.Image, "node-pod-image", "", "Image of the debug pod. It needs sh, cat, date and sleep, and uses head, xargs, grep, tail, tr, sed, awk and dmesg if present. Default: $"+imageVariable+", then "+nodepod.DefaultImage)
	flags.StringVar(&o.pods.PullSecret, "node-pod-pull-secret", "", "Image pull secret of the debug pod")
	flags.StringVar(&o.pullPolicy, "node-pod-pull-policy", "", "Image pull policy of the debug pod: Always, IfNotPresent or Never")
	flags.StringVar(&o.pods.PriorityClass, "node-pod-priority-class", "", "PriorityClass of the debug pod. With system-node-critical or system-cluster-critical, the pod requests no resources and skips nodes at their pod limit, so that the kubelet evicts nothing for it")
	flags.BoolVar(&o.pods.Privileged, "privileged", false, "Run the debug pod as privileged, for nodes that otherwise deny access to the kernel log or the kubelet's checkpoints")
	setFlagGroup(flags, debugPodFlags, "node-pod-namespace", "node-pod-labels", "node-pod-annotations", "node-pod-image", "node-pod-pull-secret", "node-pod-pull-policy", "node-pod-priority-class", "privileged")
	flags.StringVar(&o.dryRun, "dry-run", "none", "Only print the debug pod and the RBAC permissions it needs. One of: none, client, server (also asks the API server whether it would admit the pod)")
	flags.Lookup("dry-run").NoOptDefVal = "client" // as kubectl's, see bareDryRun
	setFlagGroup(flags, inputFlags, "sample", "via", "dry-run")
	mustRegisterCompletion(cmd, "via", agents)
	for name, values := range map[string][]string{"access": values, "dry-run": dryRunValues, "node-pod-pull-policy": pullPolicies} {
		mustRegisterCompletion(cmd, name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	for _, name := range []string{"sample", "node-pod-namespace", "node-pod-labels", "node-pod-annotations", "node-pod-image", "node-pod-pull-secret", "node-pod-priority-class"} {
		mustRegisterCompletion(cmd, name, cobra.NoFileCompletions)
	}
}

// complete is the access that is wanted, and how node pods are made for it. A
// command without these flags reads no node.
func (o *accessOptions) complete(timeout time.Duration) (collect.Access, collect.NodePods, error) {
	if o.access == "" {
		return collect.AccessAPI, collect.NodePods{}, nil
	}
	pods := o.pods
	if !o.sample.Changed { // leave the most part of a short --timeout for the rest
		pods.Sample = min(pods.Sample, (timeout / 3).Truncate(time.Second))
		pods.AsNeeded = true
	}
	if pods.Image == "" {
		pods.Image = os.Getenv(imageVariable)
	}
	if pods.Image == "" {
		pods.Image = nodepod.DefaultImage
	}
	access, source := o.access, "--access"
	switch {
	case o.accessFlag.Changed:
	case o.fromVariable: // --via must not lift what a team has set
		source = "$" + accessVariable
	case o.via != "":
		access = string(collect.AccessNode)
	}
	pods.Namespace = debugPodNamespace(o.namespaceFlag)
	var err error
	if pods.Metadata, err = o.debugPodMetadata(); err != nil {
		return "", pods, err
	}
	if o.via != "" {
		pods.Via, err = nodepod.ParseVia(o.via)
	}
	switch {
	case err != nil:
		err = fmt.Errorf("--via: %w", err)
	case !slices.Contains(o.values, o.access):
		err = fmt.Errorf("%s=%q must be one of: %s", source, o.access, strings.Join(o.values, ", "))
	case o.via != "" && access != string(collect.AccessNode):
		err = fmt.Errorf("--via reads node files and cannot be used with %s=%s; it needs --access=node", source, o.access)
	case !slices.Contains(dryRunValues, o.dryRun):
		err = fmt.Errorf("--dry-run=%q must be one of: none, client, server", o.dryRun)
	case o.pullPolicy != "" && !slices.Contains(pullPolicies, o.pullPolicy):
		err = fmt.Errorf("--node-pod-pull-policy=%q must be one of: Always, IfNotPresent, Never", o.pullPolicy)
	case pods.Namespace == "" || len(content.IsPathSegmentName(pods.Namespace)) > 0:
		err = fmt.Errorf("--node-pod-namespace=%q is not a valid namespace name", pods.Namespace)
	case pods.Sample < 0 || pods.Sample > reader.MaxSample || pods.Sample%time.Second != 0:
		err = fmt.Errorf("--sample=%s must be whole seconds, up to %s", pods.Sample, reader.MaxSample)
	case pods.Sample > 0 && pods.Sample >= timeout && access != string(collect.AccessAPI):
		err = fmt.Errorf("--sample=%s must be shorter than --timeout=%s", pods.Sample, timeout)
	}
	pods.PullPolicy = corev1.PullPolicy(o.pullPolicy)
	pods.RunID = func() string { return rand.String(8) }
	pods.Mark = mathrand.Uint32()
	return collect.Access(access), pods, err
}

// making says once what is about to be done to the cluster, and how to do without. A
// program that reads standard error is told nothing that it did not ask for.
func (o *clusterOptions) making(line *progressLine, scan *collect.Census) func(*corev1.Pod) {
	var once sync.Once
	return func(pod *corev1.Pod) {
		if o.output.forPrograms() && !line.isTerminal {
			return
		}
		once.Do(func() {
			where := "node " + pod.Spec.NodeName
			of := line.nodeCount()
			if scan != nil && scan.MostDebugPods > 0 {
				of = min(of, scan.MostDebugPods)
			}
			if of > 1 {
				where = fmt.Sprintf("each of %d nodes", of)
			}
			line.above(render.Escape(fmt.Sprintf("Starting a short-lived debug pod on %s, in namespace %s. Use --access=api to avoid this.", where, pod.Namespace)))
		})
	}
}

// executing announces the first command in a container of the user, because many clusters alert on that.
func (o *clusterOptions) executing(line *progressLine) func(types.NamespacedName, string) {
	var once sync.Once
	return func(pod types.NamespacedName, container string) {
		if o.output.forPrograms() && !line.isTerminal {
			return
		}
		once.Do(func() {
			line.above(render.Escape(fmt.Sprintf("Running a read-only shell script (exec) in the selected containers, starting with %s of pod %s. Use --access=api to avoid this.", container, pod)))
		})
	}
}

// resetsTimer warns once that asking about a Karpenter node delays its consolidation.
func (o *clusterOptions) resetsTimer(line *progressLine) func(node string) {
	var once sync.Once
	return func(node string) {
		if o.output.forPrograms() && !line.isTerminal {
			return
		}
		once.Do(func() {
			line.above(render.Escape(fmt.Sprintf("Warning: a debug pod restarts consolidateAfter on Karpenter node %s, which delays its consolidation. Use --access=api to avoid this.", node)))
		})
	}
}

// dry says whether nothing is to be done, and whether the API server is asked what
// it would make of it.
func (o *accessOptions) dry() (dry, server bool) {
	return o.dryRun == "client" || o.dryRun == "server", o.dryRun == "server"
}

// dryRunOutput ends a command that was to print what it would do.
type dryRunOutput struct {
	collect.Plan
	output outputOptions
}

func (dryRunOutput) Error() string { return "nothing was changed: --dry-run" }

// write shows the pods in the format of the command, which is YAML where it is for people,
// all escaped: the API server may have changed them.
func (o dryRunOutput) write(w io.Writer) error {
	items := o.Pods
	if items == nil {
		items = []map[string]any{}
	}
	list := map[string]any{"apiVersion": "v1", "kind": "List", "items": items, "notes": o.Notes}
	if o.output.output == formatYAML { // the same objects, and the notes as comments
		return o.yaml(w)
	}
	return o.output.document(w, list, o.yaml)
}

func (o dryRunOutput) yaml(w io.Writer) error {
	for _, note := range o.Notes {
		if _, err := fmt.Fprintln(w, "# "+render.Escape(note)); err != nil {
			return err
		}
	}
	for _, pod := range o.Pods {
		if _, err := io.WriteString(w, "---\n"); err != nil {
			return err
		}
		if err := render.YAML(w, pod); err != nil {
			return err
		}
	}
	return nil
}
