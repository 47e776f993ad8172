package describe

import (
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
)

// maxContainers bounds the containers of a pod, because each event searches them.
const maxContainers = 500

func (o *object) containers(key string) (specs []corev1.Container, statuses []corev1.ContainerStatus) {
	s := o.top.below(key)
	if len(s) > maxContainers {
		o.fail("the list of containers", s[0].key+", …")
		return nil, nil
	}
	for i, b := range s {
		c := blocks(b.lines)
		o.markContainer(b.key, c, i+1 < len(s) || o.top[len(o.top)-1].key != key)
		specs = append(specs, corev1.Container{
			Name: b.key, Image: c.value("Image"), Command: c.list("Command"), Args: c.list("Args"),
			Resources: corev1.ResourceRequirements{
				Limits: o.amounts(c.below("Limits"), fragment.Limits(b.key)), Requests: o.amounts(c.below("Requests"), fragment.Requests(b.key)),
			},
			Env: environment(c.below("Environment")), VolumeMounts: mounts(c.list("Mounts")),
			LivenessProbe: o.probe(b.key, c.value("Liveness")), ReadinessProbe: o.probe(b.key, c.value("Readiness")), StartupProbe: o.probe(b.key, c.value("Startup")),
		})
		if !c.has("State") && !c.has("Last State") && !c.has("Restart Count") {
			continue
		}
		statuses = append(statuses, corev1.ContainerStatus{
			Name: b.key, Image: c.value("Image"), ImageID: c.value("Image ID"), ContainerID: c.value("Container ID"),
			State: o.state(b.key, c.get("State")), LastTerminationState: o.state(b.key, c.get("Last State")),
			Ready: c.value("Ready") == "True", RestartCount: o.number(c.value("Restart Count")),
		})
	}
	return specs, statuses
}

// amounts are a container's limits or requests. They are unseen if one of them cannot be parsed.
func (o *object) amounts(s section, field fragment.Field) corev1.ResourceList {
	for _, b := range s {
		if _, valid := parseQuantity(b.value); !valid {
			o.drop("the quantity", b.value)
			fragment.MarkUnseen(&o.pod.ObjectMeta, field)
			return nil
		}
	}
	return o.resources(s)
}

func (o *object) requirements(s section) corev1.ResourceRequirements {
	return corev1.ResourceRequirements{Limits: o.resources(s.below("Limits")), Requests: o.resources(s.below("Requests"))}
}

func (o *object) state(container string, b block) (state corev1.ContainerState) {
	s := blocks(b.lines)
	switch b.value {
	case "":
	case "Running":
		state.Running = &corev1.ContainerStateRunning{StartedAt: o.time(s.value("Started"))}
	case "Waiting":
		state.Waiting = &corev1.ContainerStateWaiting{Reason: s.value("Reason"), Message: s.value("Message")}
	case "Terminated":
		end := &corev1.ContainerStateTerminated{
			Reason: s.value("Reason"), Message: s.value("Message"), ExitCode: o.number(s.value("Exit Code")), Signal: o.number(s.value("Signal")),
			StartedAt: o.time(s.value("Started")), FinishedAt: o.time(s.value("Finished")),
		}
		if fragment.CompleteEnd(o.pod, container, end, s.has("Exit Code")) {
			state.Terminated = end
		} else {
			o.set.Drop("%s Terminated: its Reason or Exit Code is cut off", b.key)
		}
	default:
		o.drop("the state", b.value)
	}
	return state
}

var (
	fromResource = regexp.MustCompile(` \(((?:limits|requests)\.[\w-]+)\)$`)
	fromField    = regexp.MustCompile(`\(v1:([^()]+)\)$`)
)

func environment(s section) []corev1.EnvVar {
	var out []corev1.EnvVar
	for _, b := range s {
		v := corev1.EnvVar{Name: b.key}
		if m := fromResource.FindStringSubmatch(b.value); m != nil {
			v.ValueFrom = &corev1.EnvVarSource{ResourceFieldRef: &corev1.ResourceFieldSelector{Resource: m[1]}}
		} else if m := fromField.FindStringSubmatch(b.value); m != nil {
			v.ValueFrom = &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: m[1]}}
		} else if strings.HasPrefix(b.value, "<set to the key ") {
			v.ValueFrom = &corev1.EnvVarSource{}
		} else {
			v.Value = strings.Join(section{b}.list(b.key), "\n")
		}
		out = append(out, v)
	}
	return out
}

var mount = regexp.MustCompile(`^(.+) from (\S+) \((r[ow])`)

func mounts(lines []string) []corev1.VolumeMount {
	var out []corev1.VolumeMount
	for _, line := range lines {
		if m := mount.FindStringSubmatch(line); m != nil {
			out = append(out, corev1.VolumeMount{MountPath: m[1], Name: m[2], ReadOnly: m[3] == "ro"})
		}
	}
	return out
}

var (
	probeForm = regexp.MustCompile(`(?s)^(\S+) ?(.*?) ?delay=([0-9]+)s timeout=([0-9]+)s period=([0-9]+)s (?:#success|successThreshold)=([0-9]+) (?:#failure|failureThreshold)=([0-9]+)`)
	httpProbe = regexp.MustCompile(`^(\w+)://([^/]*):([^/:]*)(/.*)?$`)
)

func (o *object) probe(container, text string) *corev1.Probe {
	if text == "" {
		return nil
	}
	m := probeForm.FindStringSubmatch(text)
	if m == nil {
		kind, _, _ := strings.Cut(text, " ") // the rest may hold a token
		o.drop("the probe", kind)
		fragment.MarkUnseen(&o.pod.ObjectMeta, fragment.Settings(container))
		return nil
	}
	p := &corev1.Probe{
		InitialDelaySeconds: o.number(m[3]), TimeoutSeconds: o.number(m[4]), PeriodSeconds: o.number(m[5]),
		SuccessThreshold: o.number(m[6]), FailureThreshold: o.number(m[7]),
	}
	target, _, _ := strings.Cut(m[2], " ")
	port := intstr.Parse(target[strings.LastIndex(target, ":")+1:])
	switch u := httpProbe.FindStringSubmatch(m[2]); {
	case m[1] == "http-get" && u != nil:
		p.HTTPGet = &corev1.HTTPGetAction{Scheme: corev1.URIScheme(strings.ToUpper(u[1])), Host: u[2], Port: intstr.Parse(u[3]), Path: u[4]}
	case m[1] == "tcp-socket":
		p.TCPSocket = &corev1.TCPSocketAction{Port: port}
	case m[1] == "grpc":
		p.GRPC = &corev1.GRPCAction{Port: port.IntVal}
	case m[1] == "exec":
		p.Exec = &corev1.ExecAction{Command: strings.Fields(strings.TrimSuffix(strings.TrimPrefix(m[2], "["), "]"))}
	}
	return p
}
