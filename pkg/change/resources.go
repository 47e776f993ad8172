package change

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Resources is a change of requests, limits, environment variables, probes or an emptyDir in a pod's spec. Other fields are unchanged.
type Resources struct {
	// Own has the requests and limits to set on Container. Init is true if that is one of spec.initContainers.
	Container string
	Init      bool
	Own       corev1.ResourceRequirements
	// Pod is spec.resources.
	Pod corev1.ResourceRequirements
	// Volume is an emptyDir that gets SizeLimit.
	Volume    string
	SizeLimit resource.Quantity
	// OnDisk makes Volume disk-backed. MountPath adds it as a memory-backed volume, mounted there in Container.
	OnDisk    bool
	MountPath string
	// Env are variables that Container gets.
	Env []corev1.EnvVar
	// StartupProbe and LivenessProbe have the fields to set in the probes of Container.
	StartupProbe, LivenessProbe *corev1.Probe
	// NoLimit is a resource whose limit is removed from Container.
	NoLimit corev1.ResourceName
	// Others are the changes of further containers, which the same patch makes.
	Others []Resources
}

// OfPod reports whether it changes spec.resources.
func (r Resources) OfPod() bool { return len(r.Pod.Requests)+len(r.Pod.Limits) > 0 }

// OfContainer reports whether it changes a container.
func (r Resources) OfContainer() bool {
	changesRuntimeSettings := len(r.Env) > 0 || r.MountPath != ""
	return r.resizes() || changesRuntimeSettings || r.OfProbes()
}

// OfProbes reports whether it changes a probe.
func (r Resources) OfProbes() bool { return r.StartupProbe != nil || r.LivenessProbe != nil }

func (r Resources) probes() map[string]*corev1.Probe {
	out := map[string]*corev1.Probe{"startupProbe": r.StartupProbe, "livenessProbe": r.LivenessProbe}
	maps.DeleteFunc(out, func(_ string, p *corev1.Probe) bool { return p == nil })
	return out
}

// containerResources is the patch of the container's resources.
func (r Resources) containerResources() any {
	if r.NoLimit == "" {
		return r.Own
	}
	limits := map[corev1.ResourceName]any{r.NoLimit: nil}
	for name, q := range r.Own.Limits {
		limits[name] = q
	}
	out := map[string]any{"limits": limits}
	if len(r.Own.Requests) > 0 {
		out["requests"] = r.Own.Requests
	}
	return out
}

func (r Resources) resizes() bool {
	return len(r.Own.Requests)+len(r.Own.Limits) > 0 || r.NoLimit != ""
}

// Empty reports whether it changes nothing.
func (r Resources) Empty() bool {
	return !r.OfPod() && !r.OfContainer() && r.Volume == "" && len(r.Others) == 0
}

// Spec is the change as a strategic patch of a pod's spec.
func (r Resources) Spec() map[string]any {
	spec := map[string]any{}
	if r.OfPod() {
		spec["resources"] = r.Pod
	}
	if r.Volume != "" {
		spec["volumes"] = []any{map[string]any{"name": r.Volume, "emptyDir": r.emptyDirPatch()}}
	}
	for _, part := range append([]Resources{r}, r.Others...) {
		list := "containers"
		if part.Init {
			list = "initContainers"
		}
		if part.OfContainer() {
			containers, _ := spec[list].([]any)
			spec[list] = append(containers, part.containerPatch())
		}
	}
	return spec
}

// containerPatch is the change as a strategic patch of its container.
func (r Resources) containerPatch() map[string]any {
	container := map[string]any{"name": r.Container}
	if r.resizes() {
		container["resources"] = r.containerResources()
	}
	for field, probe := range r.probes() {
		container[field] = probe
	}
	if len(r.Env) > 0 {
		container["env"] = r.Env
	}
	if r.MountPath != "" {
		container["volumeMounts"] = []corev1.VolumeMount{{Name: r.Volume, MountPath: r.MountPath}}
	}
	return container
}

func (r Resources) emptyDirPatch() map[string]any {
	switch {
	case r.OnDisk:
		return map[string]any{"medium": nil}
	case r.MountPath != "":
		return map[string]any{"medium": corev1.StorageMediumMemory, "sizeLimit": r.SizeLimit}
	}
	return map[string]any{"sizeLimit": r.SizeLimit}
}

// String is the changed field as it is written in a manifest: "resources: {limits: {memory: 1Gi}}".
func (r Resources) String() string {
	var parts []string
	switch {
	case r.OnDisk:
		parts = append(parts, "emptyDir: {} for volume "+r.Volume)
	case r.MountPath != "":
		parts = append(parts, "emptyDir: {medium: Memory, sizeLimit: "+r.SizeLimit.String()+"} mounted at "+r.MountPath)
	case r.Volume != "":
		parts = append(parts, "sizeLimit: "+r.SizeLimit.String())
	}
	for _, e := range r.Env {
		parts = append(parts, "env "+e.Name+"="+Quote(e.Value))
	}
	for _, field := range slices.Sorted(maps.Keys(r.probes())) {
		jsonToYAML := strings.NewReplacer(`"`, "", ":", ": ", ",", ", ")
		parts = append(parts, field+": "+jsonToYAML.Replace(string(encode(r.probes()[field]))))
	}
	nothingElseToShow := len(parts)+len(r.Others) == 0
	if r.resizes() || r.OfPod() || nothingElseToShow {
		parts = append(parts, r.resourcesText())
	}
	for _, other := range r.Others {
		parts = append(parts, other.String()+" in container "+other.Container)
	}
	return strings.Join(parts, " and ")
}

// resourcesText formats the changed requests and limits as inline YAML: those of the container if they change, and otherwise those of the
// pod.
func (r Resources) resourcesText() string {
	changed := r.Own
	if !r.resizes() {
		changed = r.Pod
	}
	var parts []string
	if len(changed.Requests) > 0 {
		parts = append(parts, "requests: {"+formatQuantities(changed.Requests, ": ", ", ")+"}")
	}
	if len(changed.Limits) > 0 {
		parts = append(parts, "limits: {"+formatQuantities(changed.Limits, ": ", ", ")+"}")
	}
	if r.NoLimit != "" {
		parts = append(parts, "limits: {"+string(r.NoLimit)+": null}")
	}
	return "resources: {" + strings.Join(parts, ", ") + "}"
}

func formatQuantities(list corev1.ResourceList, assign, separator string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(list)) {
		q := list[name]
		parts = append(parts, string(name)+assign+q.String())
	}
	return strings.Join(parts, separator)
}

// InTemplate nests a patch of a pod below the path of an object's pod template. For a pod it is the patch itself.
func InTemplate(o Object, patch any) any {
	switch o.Kind {
	case "Pod":
		return patch
	case "CronJob":
		return Field(patch, "spec", "jobTemplate", "spec", "template")
	}
	return Field(patch, "spec", "template")
}

// SetResources changes the pod template of a workload.
func SetResources(o Object, r Resources) Steps {
	patch := StrategicPatch(o, InTemplate(o, Field(r.Spec(), "spec")))
	if r.needsPatch() {
		return patch
	}
	args := []string{"-c", r.Container}
	if len(r.Env) > 0 {
		for _, e := range r.Env {
			args = append(args, e.Name+"="+e.Value)
		}
		return kubectlOn(Modifies, "set env", o, args...).Making(Modifies, patch.Edits()...)
	}
	if len(r.Own.Requests) > 0 {
		args = append(args, "--requests="+formatQuantities(r.Own.Requests, "=", ","))
	}
	if len(r.Own.Limits) > 0 {
		args = append(args, "--limits="+formatQuantities(r.Own.Limits, "=", ","))
	}
	return kubectlOn(Modifies, "set resources", o, args...).Making(Modifies, patch.Edits()...)
}

// needsPatch reports whether no single "kubectl set resources" or "kubectl set env" can make the change.
func (r Resources) needsPatch() bool {
	switch {
	case r.OfPod(), r.Volume != "", r.Init: // not in spec.containers
		return true
	case r.OfProbes(), r.NoLimit != "", len(r.Others) > 0:
		return true
	}
	return len(r.Env) > 0 && r.resizes() // two commands would start two rollouts
}

// Resize changes a running pod in place.
func Resize(pod Object, r Resources) Steps {
	return resize(Edit{Object: pod, Subresource: "resize", Type: TypeStrategic, Patch: encode(Field(r.Spec(), "spec"))})
}

func resize(e Edit) Steps {
	return kubectlOn(Modifies, "patch", e.Object, "--subresource", "resize", "-p", string(e.Patch)).Making(Modifies, e)
}

// Copy creates an object under another name, with a strategic patch applied. The original stays, so nothing is lost if the
// API server rejects the copy. It is read from the cluster when the command runs, because a snapshot is redacted.
func Copy(o Object, name string, metadata, spec map[string]any) Steps {
	named := map[string]any{"name": name}
	maps.Copy(named, metadata)
	patch := map[string]any{"metadata": named}
	if len(spec) > 0 {
		patch["spec"] = spec
	}
	if o.Kind == "Pod" {
		patch["status"] = nil // the API server would keep status.qosClass, by which the kubelet places the cgroup
	}
	e := Edit{APIVersion: o.APIVersion, Kind: o.Kind, Namespace: o.Namespace, Name: name, Type: TypeCreate, CopyOf: o.Name, Patch: encode(patch)}
	return Get(o).Pipe("kubectl", "patch", "--local", "-f", "-", "-o", "yaml", "-p", string(e.Patch)).Pipe("kubectl", "create", "-f", "-").Making(Modifies, e)
}
