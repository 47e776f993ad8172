package describe

import (
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// ownerVersions are the API versions of Kubernetes' own controllers, which the text leaves out.
var ownerVersions = map[string]string{
	"ReplicaSet": "apps/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "Job": "batch/v1", "Node": "v1", "ReplicationController": "v1",
}

var terminating = lazyregexp.New(`^Terminating \((?:lasts (\S+)\))?`)

// parsePod builds o.pod from kubectl describe pod output.
func (o *object) parsePod() {
	top := o.top
	pod := &corev1.Pod{
		ObjectMeta: o.parseObjectMeta(),
		Spec: corev1.PodSpec{
			PriorityClassName: top.value("Priority Class Name"), ServiceAccountName: top.value("Service Account"),
			NodeSelector: parseKeyValues(top.valueLines("Node-Selectors"), label()), Tolerations: parseTolerations(top.valueLines("Tolerations")), Volumes: o.parseVolumes(top.subsection("Volumes")),
		},
		Status: corev1.PodStatus{
			Phase: corev1.PodPhase(top.value("Status")), Reason: top.value("Reason"), Message: top.value("Message"), PodIP: top.value("IP"),
			QOSClass: corev1.PodQOSClass(top.value("QoS Class")), NominatedNodeName: top.value("NominatedNodeName"),
		},
	}
	o.pod = pod
	pod.Spec.NodeName, pod.Status.HostIP, _ = strings.Cut(top.value("Node"), "/")
	if start := o.parseTime(top.value("Start Time")); !start.IsZero() {
		pod.Status.StartTime = &start
	}
	if priority := top.value("Priority"); priority != "" {
		pod.Spec.Priority = new(o.parseInt32(priority))
	}
	if class := top.value("Runtime Class Name"); class != "" {
		pod.Spec.RuntimeClassName = &class
	}
	if kind, name, ok := strings.Cut(top.value("Controlled By"), "/"); ok {
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: ownerVersions[kind], Kind: kind, Name: name, Controller: new(true)}}
	}
	if podResources := top.subsection("Resources"); len(podResources) > 0 {
		pod.Spec.Resources = new(o.parseRequirements(podResources))
	}
	pod.Spec.InitContainers, pod.Status.InitContainerStatuses = o.parseContainers("Init Containers")
	pod.Spec.Containers, pod.Status.ContainerStatuses = o.parseContainers("Containers")
	if pod.Status.Reason != "" && pod.Status.Phase == "" {
		pod.Status.Phase = corev1.PodFailed // the Status line was cut off, but a reason such as Evicted is left
	}
	for _, row := range top.valueLines("Conditions") {
		if f := strings.Fields(row); len(f) == 2 && (f[1] == "True" || f[1] == "False") {
			pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.PodConditionType(f[0]), Status: corev1.ConditionStatus(f[1])})
		}
	}
	o.parseTerminatingStatus()
	o.markUnseenPodFields()
}

// parseTerminatingStatus handles the status "Terminating (lasts 5m)", which kubectl prints instead of the phase. It stores the duration
// and the grace period, and infers the phase: Running if any container has started, and otherwise Pending.
func (o *object) parseTerminatingStatus() {
	pod := o.pod
	if m := terminating().FindStringSubmatch(o.top.value("Status")); m != nil {
		terminatingFor, _ := parseAge(m[1])
		o.terminatingFor = &terminatingFor
		pod.Status.Phase = corev1.PodPending
		if slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.State.Waiting == nil || s.RestartCount > 0 }) {
			pod.Status.Phase = corev1.PodRunning
		}
		pod.DeletionGracePeriodSeconds = new(int64(o.parseInt32(strings.TrimSuffix(o.top.value("Termination Grace Period"), "s"))))
	}
}

// inferPodFields fills in pod fields that kubectl describe does not print: the deletion timestamp, the reason and message of an
// unschedulable pod, and the restart policy of sidecars.
func (o *object) inferPodFields(now time.Time) {
	pod := o.pod
	if o.terminatingFor != nil {
		at := now.Add(-*o.terminatingFor)
		if now.IsZero() { // it is terminating in any case; the latest time in the text is the best estimate
			at = o.latestTime
		}
		pod.DeletionTimestamp = new(metav1.NewTime(at))
	}
	var latest *event
	for i, e := range o.events {
		if e.Reason == "FailedScheduling" && (latest == nil || e.lastAge <= latest.lastAge) {
			latest = &o.events[i]
		}
	}
	initialized := false
	for i := range pod.Status.Conditions {
		c := &pod.Status.Conditions[i]
		switch {
		case c.Type == corev1.PodInitialized && c.Status == corev1.ConditionTrue:
			initialized = true
		case c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && latest != nil:
			// The scheduler writes the same message to the event and the condition.
			c.Reason = corev1.PodReasonUnschedulable
			c.Message = latest.Message
		}
	}
	if initialized {
		markSidecars(pod)
	}
}

// markSidecars sets restartPolicy: Always on the init containers that are running or crash-looping.
// The pod must be initialized, because only then can such a container be assumed to be a sidecar.
func markSidecars(pod *corev1.Pod) {
	unfinished := map[string]bool{}
	for _, s := range pod.Status.InitContainerStatuses {
		crashLooping := s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff"
		unfinished[s.Name] = s.State.Running != nil || crashLooping
	}
	for i := range pod.Spec.InitContainers {
		if c := &pod.Spec.InitContainers[i]; unfinished[c.Name] {
			c.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
		}
	}
}

var toleration = lazyregexp.New(`^([^=: ]*)(?:=([^: ]*))?(?::(\w+))? ?(op=Exists)?(?: for ([0-9]{1,9})s)?$`)

// parseTolerations parses the lines of a pod's Tolerations section, and skips lines that it does not recognize.
func parseTolerations(lines []string) []corev1.Toleration {
	var out []corev1.Toleration
	for _, line := range lines {
		if strings.HasPrefix(line, "op=Exists") {
			line = " " + line
		}
		m := toleration().FindStringSubmatch(line)
		if m == nil {
			continue
		}
		t := corev1.Toleration{Key: m[1], Value: m[2], Effect: corev1.TaintEffect(m[3]), Operator: corev1.TolerationOperator(strings.TrimPrefix(m[4], "op="))}
		if seconds, err := strconv.ParseInt(m[5], 10, 64); err == nil {
			t.TolerationSeconds = &seconds
		}
		out = append(out, t)
	}
	return out
}

// parseVolumes parses a pod's Volumes section. It returns every volume, but fills in only the source types that the diagnosis uses.
func (o *object) parseVolumes(s section) []corev1.Volume {
	var out []corev1.Volume
	for _, b := range s {
		v := corev1.Volume{Name: b.key}
		source := parseBlocks(b.lines)
		switch kind, _, _ := strings.Cut(source.value("Type"), " "); kind {
		case "EmptyDir":
			v.EmptyDir = &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMedium(source.value("Medium"))}
			if limit := source.value("SizeLimit"); limit != "" {
				v.EmptyDir.SizeLimit = new(o.parseQuantityOrFail(limit))
			}
		case "HostPath":
			v.HostPath = &corev1.HostPathVolumeSource{Path: source.value("Path")}
		case "PersistentVolumeClaim":
			v.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: source.value("ClaimName")}
		case "ConfigMap":
			v.ConfigMap = &corev1.ConfigMapVolumeSource{Name: source.value("Name")}
		case "Secret":
			v.Secret = &corev1.SecretVolumeSource{SecretName: source.value("SecretName")}
		}
		out = append(out, v)
	}
	return out
}
