package dump

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/input/nodefile"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
)

// Asked is what the command line names. An empty field stands for any.
type Asked struct {
	Namespace, Container string
	Pods, Workloads      []string
}

func (a Asked) names() []string { return slices.Concat(a.Pods, a.Workloads) }

// HasCgroup reports whether the input has pasted cgroup files.
func (s Summary) HasCgroup() bool { return s.cgroup != nil }

// WithCgroup returns the snapshot with the input's cgroup files. They belong to the one container that fits the question and their own
// commands. If there is no such container, doubt says why, and they get a placeholder pod where that does no harm.
func (s Summary) WithCgroup(opened *snapshot.Snapshot, asked Asked) (_ *snapshot.Snapshot, doubt string, err error) {
	if s.cgroup == nil {
		return opened, "", nil
	}
	pods, _ := opened.Pods()
	templates, _ := opened.Templates()
	all := slices.Concat(pods, templates)
	group := s.cgroup.Cgroup(chooseOrigin(s.cgroup.Origins(), all, asked))
	record := recordOf(group)
	files := map[string][]byte{}
	found, doubt := findOwner(all, record, group.Origin, asked)
	if doubt != "" {
		if barsPlaceholder(opened, len(all) > 0) {
			return opened, doubt, nil
		}
		if err := checkAskedNames(record, group.Origin, asked); err != nil && len(all) == 0 {
			return nil, "", err
		}
		record.OfNode = found.pod != nil && found.seesRootCgroup(record, group.Origin)
		if isUnassignable(record) {
			asked = Asked{Namespace: asked.Namespace, Container: asked.Container}
		}
		placeholder := placeholderPod(all, group.Origin, asked)
		found = owner{&placeholder, placeholder.Spec.Containers[0]}
		files["cluster/pods.json"], _ = json.Marshal(corev1.PodList{Items: append(slices.Clip(pods), placeholder)}) // cannot fail
		if len(all) > 0 {
			record.Doubt = doubt
		}
	}
	status, _ := found.status()
	record.Running = status.State.Running != nil || group.Dir == "/"
	record.Namespace = found.pod.Namespace
	record.Pod = found.pod.Name
	record.Container = found.container.Name
	files[inputs.PastedCgroupFile], _ = json.Marshal(record) // cannot fail
	withFiles, err := opened.WithCompleteFiles(files)
	if err != nil || len(pods) == 0 || doubt == "" {
		return withFiles, doubt, err
	}
	withFiles, err = withFiles.WithFailedReads(gapsOfPods(opened))
	return withFiles, doubt, err
}

// gapsOfPods returns the records that say that a snapshot's list of pods is incomplete. Writing a new list marks it as complete, so they must be
// added again afterwards.
func gapsOfPods(s *snapshot.Snapshot) []snapshot.FailedRead {
	const podsFile = "cluster/pods.json"
	reads := slices.DeleteFunc(slices.Clone(s.FailedReads()), func(read snapshot.FailedRead) bool { return read.Path != podsFile })
	if partial, isPartial := errors.AsType[*snapshot.GapError](s.Partial(podsFile)); isPartial {
		reads = append(reads, snapshot.FailedRead{Gap: partial.Gap})
	}
	return reads
}

// barsPlaceholder reports whether one more pod could change the answer about the input's nodes, pools or differing manifests.
func barsPlaceholder(s *snapshot.Snapshot, hasPods bool) bool {
	nodes, _ := s.Nodes()
	events, _ := s.Events()
	pools, _ := s.CustomList("nodepools.karpenter.sh")
	variants, _ := s.Variants()
	return len(nodes)+len(pools)+len(variants) > 0 || (!hasPods && len(s.NodeNames())+len(events) > 0)
}

// owner is a container that cgroup files may be from.
type owner struct {
	pod       *corev1.Pod
	container corev1.Container
}

func (o owner) status() (corev1.ContainerStatus, bool) {
	for _, status := range slices.Concat(o.pod.Status.InitContainerStatuses, o.pod.Status.ContainerStatuses) {
		if status.Name == o.container.Name {
			return status, true
		}
	}
	return corev1.ContainerStatus{}, false
}

// possibleOwners returns the containers that the question is about, and that the commands above the files allow.
func possibleOwners(pods []corev1.Pod, origin nodefile.Origin, asked Asked) (owners []owner) {
	isNamed := cmp.Or(literal(origin.Container), asked.Container) != ""
	for i := range pods {
		for j, container := range slices.Concat(pods[i].Spec.Containers, pods[i].Spec.InitContainers) {
			keepsRunning := j < len(pods[i].Spec.Containers) || container.RestartPolicy != nil
			candidate := owner{&pods[i], container}
			status, _ := candidate.status()
			mayRun := keepsRunning || isNamed || status.State.Running != nil
			if mayRun && candidate.isAsked(asked) && candidate.fits(origin) {
				owners = append(owners, candidate)
			}
		}
	}
	return owners
}

// findOwner returns the container of the files, or else why that is not known.
func findOwner(pods []corev1.Pod, files inputs.PastedCgroup, origin nodefile.Origin, asked Asked) (_ owner, doubt string) {
	owners := possibleOwners(pods, origin, asked)
	switch {
	case len(owners) == 0:
		return owner{}, "nothing shows that the files are from a container of the input"
	case isUnassignable(files):
		return owner{}, "nothing shows which reading is from which container"
	case owners[0].pod != owners[len(owners)-1].pod:
		return owner{}, "nothing shows which pod the files are from; name it"
	case len(owners) > 1:
		return owner{}, "nothing shows which container the files are from; name it with -c"
	case owners[0].seesRootCgroup(files, origin):
		return owners[0], "container " + owners[0].container.Name + " is privileged, so its /sys/fs/cgroup is the node's root cgroup"
	}
	return owners[0], owners[0].contradiction(files)
}

// seesRootCgroup reports whether the files are most likely the node's. On cgroup v2, a privileged container has the host's cgroup namespace.
func (o owner) seesRootCgroup(files inputs.PastedCgroup, origin nodefile.Origin) bool {
	isPrivileged := o.container.SecurityContext != nil && ptr.Deref(o.container.SecurityContext.Privileged, false)
	return isPrivileged && !origin.HasPath() && files.FitsRootCgroup()
}

// literal returns "" for a shell variable or a placeholder such as POD.
func literal(name string) string {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return ""
	}
	return name
}

func mayEqual(name, wanted string) bool {
	return name == wanted || wanted == "" || name == "" || fragment.IsUnknown(name)
}

// generatedSuffix is what controllers append to the name of a workload.
var generatedSuffix = lazyregexp.New(`^-(?:[0-9]+|(?:[bcdfghj-np-tv-xz0-9]{6,10}-)?[bcdfghj-np-tv-xz24-9]{5})$`)

func isPodOf(pod, workload string) bool {
	suffix, found := strings.CutPrefix(pod, workload)
	return found && generatedSuffix().MatchString(suffix)
}

// hasName reports whether a name is that of the pod, of its workload or, for a template, of one of its pods.
func (o owner) hasName(name string) bool {
	hasController := len(o.pod.OwnerReferences) > 0
	return mayEqual(o.pod.Name, name) || (hasController && (isPodOf(o.pod.Name, name) || isPodOf(name, o.pod.Name)))
}

func (o owner) isAsked(asked Asked) bool {
	hasName := len(asked.names()) == 0 || slices.ContainsFunc(asked.names(), o.hasName)
	return hasName && mayEqual(o.pod.Namespace, asked.Namespace) && mayEqual(o.container.Name, asked.Container)
}

// fits reports whether the commands above the files allow this container. A path on the node must have its ID.
func (o owner) fits(origin nodefile.Origin) bool {
	if origin.HasPath() {
		status, _ := o.status()
		id := cgroup.ContainerID(status.ContainerID)
		return id != "" && strings.Contains(origin.Dir, id)
	}
	inNamespace := mayEqual(o.pod.Namespace, literal(origin.Namespace))
	return inNamespace && o.hasName(literal(path.Base(origin.Pod))) && mayEqual(o.container.Name, literal(origin.Container))
}

// contradiction says why the files cannot be those of the container as the input shows it, or returns "".
func (o owner) contradiction(files inputs.PastedCgroup) string {
	name := "container " + o.container.Name
	status, hasStatus := o.status()
	mayRun := !hasStatus && cmp.Or(o.pod.Status.Phase, corev1.PodRunning) == corev1.PodRunning
	if status.State.Running == nil && !mayRun {
		return name + " is not running, so the files are from another run or container"
	}
	for _, resourceName := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		limit, isSet := o.container.Resources.Limits[resourceName]
		if !isSet && o.pod.Spec.Resources != nil {
			limit, isSet = o.pod.Spec.Resources.Limits[resourceName]
		}
		isKnown := isSet || !fragment.Unseen(&o.pod.ObjectMeta, fragment.Limits(o.container.Name))
		if isKnown && !fitsLimit(files, resourceName, limit) {
			return fmt.Sprintf("the files do not fit limits.%s of %s", resourceName, name)
		}
	}
	return ""
}

// fitsLimit reports whether a container with this limit, which is zero for none, can have the files.
func fitsLimit(files inputs.PastedCgroup, name corev1.ResourceName, limit resource.Quantity) bool {
	const (
		roundedMilliCPU = 10 // by systemd
		roundedBytes    = 64 << 10
	)
	shown, isShown := files.Limits()[name]
	if name == corev1.ResourceCPU {
		switch {
		case !shown.IsZero():
			return math.Abs(float64(shown.MilliValue()-limit.MilliValue())) < roundedMilliCPU
		case isShown || strings.Contains(files.Files["cpu.stat"], "nr_periods 0\n"):
			return limit.MilliValue()%1000 == 0 // exclusive CPUs have a limit, but no quota
		}
		return !limit.IsZero() || files.Value("cpu.stat", "nr_periods") == 0
	}
	if limit.IsZero() && files.MayInheritMemoryLimit() {
		return true
	}
	if isShown {
		return math.Abs(float64(shown.Value()-limit.Value())) < roundedBytes
	}
	stat := func(key string) int64 { return files.Value("memory.stat", key) }
	usage := max(files.Value("memory.current", ""), files.Value("memory.usage_in_bytes", ""),
		stat("anon")+stat("file"), stat("rss")+stat("cache"), stat("total_rss")+stat("total_cache"))
	return limit.IsZero() || usage-usage/20 <= limit.Value() // the kernel lets usage exceed a limit briefly
}

// placeholderPod returns a pod of which at most the names are known. Beside other pods it has none, so that none of those is blamed.
func placeholderPod(others []corev1.Pod, origin nodefile.Origin, asked Asked) corev1.Pod {
	pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: fragment.Unknown},
		Namespace: cmp.Or(asked.Namespace, fragment.Unknown),
		Name:      fragment.UnknownPrefix + "-cgroup>"}
	container := asked.Container
	if len(others) == 0 && !origin.HasPath() {
		pod.Namespace = cmp.Or(literal(origin.Namespace), pod.Namespace)
		pod.Name = cmp.Or(placeholderName(origin, asked), pod.Name)
		container = cmp.Or(literal(origin.Container), container)
	}
	fragment.MarkUnseen(&pod.ObjectMeta, fragment.Owner, fragment.OtherContainers, fragment.Scheduling)
	fragment.AddUnseenContainer(&pod, container)
	return pod
}

// placeholderName returns the name of the pod that the question or the commands give. It is "" if a pod of that name, which has no owner,
// would not be the one that the question selects.
func placeholderName(origin nodefile.Origin, asked Asked) string {
	pasted := literal(origin.Pod)
	switch {
	case len(asked.names()) == 0:
		return pasted
	case len(asked.Pods) == 1 && mayEqual(pasted, asked.Pods[0]):
		return literal(asked.Pods[0])
	}
	return ""
}
