package lifecycle

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(forUnusualWaits(report.InitContainerRuns, initContainerRuns), report.InitContainerRuns)
}

// initContainerWaits returns the wait of a pod whose init container is still running.
func initContainerWaits(pod *facts.Pod) []Wait {
	for _, container := range pod.Containers() {
		if !container.Init || container.Sidecar || !container.Running() {
			continue
		}
		since := container.Status.State.Running.StartedAt.Time
		w := Wait{Code: report.InitContainerRuns, Container: container.Name, cause: "InitContainerRunning", message: "the pod waits for it: it still runs", since: since, usualDuration: passing.Rollout,
			because: []report.Evidence{pod.PodField(container.Field("status")+".state.running.startedAt", check.UTC(since), "the containers after it start when it completes")}}
		if target, host := polledTarget(&container.Container); target != "" {
			w.message = "it waits for " + target
			w.because = append(w.because, pod.PodField(container.Field("spec")+".command", target, "what it polls until it gets a response"))
			w.remedy = inspectServiceFix(pod, target, host)
		}
		if restarts := container.Status.RestartCount; restarts > 0 { // some init containers exit after a timeout and are restarted
			w.since = onNodeSince(pod)
			w.because = append(w.because, pod.PodField(container.Field("status")+".restartCount", fmt.Sprint(restarts), "it exited before completing"))
		}
		return []Wait{w}
	}
	return nil
}

// inspectServiceFix is the advice to inspect the host that an init container polls.
func inspectServiceFix(pod *facts.Pod, target, host string) check.Remedy {
	service, namespace := serviceOf(host, pod.Object.Namespace)
	if service == "" {
		return check.Remedy{Action: report.ActionNext, Summary: fmt.Sprintf("Check whether %s exists and responds to the node's pods.", target)}
	}
	return check.Remedy{Summary: fmt.Sprintf("Check whether Service %s exists and has ready endpoints.", service),
		Steps: change.InspectNamed(namespace, "describe", []string{"service", service})}
}

// initContainerRuns explains a long-running init container. Many wait for a Service.
func initContainerRuns(pod *facts.Pod, w Wait) check.Finding {
	duration := check.Duration(pod.At.Sub(w.since))
	if w.remedy.Summary != "" {
		return w.finding(pod, w.Code, explanation{shortFix: "check what it waits for", headline: fmt.Sprintf("%s, for %s so far", w.message, duration)})
	}
	return w.finding(pod, w.Code, explanation{shortFix: "read the init log", headline: "the pod waits for it: it runs for " + duration,
		remedy: check.Remedy{Summary: "Check its log. If it waits for a service, check that the service is running.",
			Steps: change.Inspect(pod.Object.Namespace, "logs", pod.Object.Name, "-c", w.Container, "--tail=50")}})
}

// pollCommands matches common commands that poll a host, and captures the host and port.
var pollCommands = sync.OnceValue(func() []*regexp.Regexp {
	return []*regexp.Regexp{
		regexp.MustCompile(`\b(?:nslookup|getent hosts|host|dig)\s+(?:[-+]\S+\s+)*([A-Za-z0-9$][\w.${}()-]*)`),
		regexp.MustCompile(`\b(?:nc|ncat|netcat|telnet)\s+(?:-\w+\s+(?:\d+\s+)?)*([A-Za-z$][\w.${}()-]*|\d+(?:\.\d+){3})\s+(\d+|\$[\w{}]+)`),
		regexp.MustCompile(`\b(?:curl|wget)\b[^\n;|&]*?https?://([\w.${}()-]+)(?::(\d+))?`),
		regexp.MustCompile(`\b(?:pg_isready|psql|mysqladmin|mysql|redis-cli|mongo|mongosh)\b[^\n;|&]*?(?:-h\s*|--host[= ])"?([\w.${}()-]+)`),
		regexp.MustCompile(`(?:wait-for(?:-it)?(?:\.sh)?|-wait)\s+(?:tcp://|https?://)?([\w.${}()-]+):(\d+)`),
		regexp.MustCompile(`/dev/tcp/([\w.${}()-]+)/(\d+)`),
	}
})

var variablePattern = lazyregexp.New(`\$(?:\w+|\{\w+\}|\(\w+\))`)

// polledTarget returns the target that a container's script polls, and its host; "" if unknown.
func polledTarget(container *corev1.Container) (target, host string) {
	script := strings.Join(slices.Concat(container.Command, container.Args), " ")
	expand := func(text string) string {
		return variablePattern().ReplaceAllStringFunc(text, func(name string) string {
			i := slices.IndexFunc(container.Env, func(e corev1.EnvVar) bool { return e.Name == strings.Trim(name, "${}()") })
			if i < 0 {
				return name
			}
			return container.Env[i].Value
		})
	}
	// Each pattern captures the host, and most capture the port. A "$" that remains is a variable that could not be expanded.
	for _, pattern := range pollCommands() {
		m := pattern.FindStringSubmatch(script)
		if m == nil {
			continue
		}
		host = expand(m[1])
		if host == "" || strings.Contains(host, "$") {
			return "", ""
		}
		if len(m) > 2 && m[2] != "" && !strings.Contains(expand(m[2]), "$") {
			return host + ":" + expand(m[2]), host
		}
		return host, host
	}
	return "", ""
}

// serviceOf returns the Service that a host name refers to within the cluster, or "" for another host.
func serviceOf(host, namespace string) (service, serviceNamespace string) {
	parts := strings.Split(host, ".")
	switch {
	case net.ParseIP(host) != nil:
		return "", ""
	case len(parts) == 1:
		return host, namespace
	case len(parts) > 2 && parts[2] == "svc":
		return parts[0], parts[1]
	}
	return "", ""
}

// pulling is the reason of the event with which the kubelet begins to pull an image.
const pulling = "Pulling"

// imagePullWaits returns the wait of a container whose last event is Pulling.
func imagePullWaits(pod *facts.Pod) []Wait {
	events := pod.PodEvents(append([]string{pulling, "Pulled", "Failed", "BackOff", "Created"}, setupFailureReasons...)...)
	if len(events) == 0 || events[len(events)-1].Reason != pulling {
		return nil
	}
	last := events[len(events)-1]
	i := slices.IndexFunc(pod.Containers(), func(container facts.Container) bool {
		return container.Name == facts.EventContainer(last) && container.Status != nil && container.Status.State.Waiting != nil
	})
	if i < 0 {
		return nil
	}
	return []Wait{{Code: report.ImageNotPulled, Container: pod.Containers()[i].Name, reason: pulling, cause: pulling, message: "its image is still being pulled", since: facts.LastSeen(last), usualDuration: passing.Rollout,
		because: []report.Evidence{facts.EventEvidence(last, "the kubelet's last word about it")}}}
}

// maxDaemonSetBackoff is the DaemonSet controller's longest back-off after failed pods.
const maxDaemonSetBackoff = 15 * time.Minute

// failedDaemonPodWaits returns the wait of a DaemonSet pod whose predecessors on the node failed and were deleted. Only those pods had the
// failure reason in their status.
func failedDaemonPodWaits(pod *facts.Pod) []Wait {
	owner := metav1.GetControllerOfNoCopy(pod.Object)
	ofDaemonSet := owner != nil && owner.Kind == "DaemonSet"
	if !ofDaemonSet || pod.Object.Status.Phase != corev1.PodPending || slices.ContainsFunc(pod.Containers(), facts.Container.Running) {
		return nil
	}
	failed := pod.EventsOf(func(e *corev1.Event) bool {
		o := e.InvolvedObject
		aboutOwner := o.Kind == owner.Kind && o.Name == owner.Name && o.Namespace == pod.Object.Namespace
		recent := !facts.LastSeen(*e).Before(pod.Object.CreationTimestamp.Add(-maxDaemonSetBackoff))
		return aboutOwner && recent && strings.Contains(e.Message, " on node "+pod.Object.Spec.NodeName+",")
	}, "FailedDaemonPod")
	if len(failed) == 0 {
		return nil
	}
	last := failed[len(failed)-1]
	return []Wait{{cause: "FailedDaemonPod", message: "the pod before it failed on this node, and was deleted", since: onNodeSince(pod),
		remedy: check.Remedy{Summary: "If this one fails too, its status says why until it is deleted. Watch for it:",
			Steps: change.Inspect(pod.Object.Namespace, "get", "pods", "-w", "--field-selector", "spec.nodeName="+pod.Object.Spec.NodeName+",status.phase=Failed", "-o", "custom-columns=POD:.metadata.name,REASON:.status.reason,MESSAGE:.status.message")},
		because: []report.Evidence{facts.EventEvidence(last, "its DaemonSet creates a new pod for each that fails")}}}
}

// unexplainedWaits returns the wait of a pod that is stuck without an event that explains it. Events expire after an hour.
func unexplainedWaits(pod *facts.Pod) []Wait {
	all := pod.Containers()
	creating := func(container facts.Container) bool {
		if container.Status == nil || container.Status.State.Waiting == nil {
			return false
		}
		return container.Status.State.Waiting.Reason == "ContainerCreating" || container.Status.State.Waiting.Reason == "PodInitializing"
	}
	since := onNodeSince(pod)
	noKubeletStatus := len(pod.Object.Status.ContainerStatuses) == 0 && pod.Object.Status.StartTime == nil
	unseenByKubelet := pod.Object.Spec.NodeName != "" && pod.Object.Status.Phase == corev1.PodPending && noKubeletStatus
	starting := (unseenByKubelet || slices.ContainsFunc(all, creating)) && !slices.ContainsFunc(all, facts.Container.Running)
	if pod.Object.DeletionTimestamp != nil || !starting || pod.At.Sub(since) < passing.PodSetup {
		return nil
	}
	if _, err := pod.Snap.Events(); err != nil {
		return nil
	}
	message := fmt.Sprintf("not started for %s, and no event is left that says why", check.Duration(pod.At.Sub(since)))
	if unseenByKubelet {
		message = fmt.Sprintf("the kubelet of %s has not begun with it for %s", check.Truncate(pod.Object.Spec.NodeName, 40), check.Duration(pod.At.Sub(since)))
	}
	if last, ok := lastWarning(pod); ok { // a warning that no other rule recognizes
		message = last.Reason + ": " + last.Message
	} else if e, ok := volumeCauseWithoutEvents(pod); ok {
		return []Wait{{Code: report.VolumeNotMounted, cause: e.reason, message: e.headline, explanation: &e, since: since, usualDuration: passing.PodSetup, remedy: e.remedy,
			because: []report.Evidence{pod.PodField("status.phase", string(corev1.PodPending), "its containers are still being created")}}}
	}
	return []Wait{{cause: "ContainerCreating", message: message, since: since,
		remedy:  check.Remedy{Summary: "Check the kubelet's log, or recreate the pod: a new pod's events show the cause.", Steps: nodefix.ReadKubeletLog(pod.Node)},
		because: []report.Evidence{pod.PodField("status.phase", string(corev1.PodPending), "its containers are still being created")}}}
}

// lastWarning returns the pod's last Warning event that is not about scheduling.
func lastWarning(pod *facts.Pod) (corev1.Event, bool) {
	var reasons []string
	for _, event := range pod.Snap.EventsAbout("Pod", pod.Object.Namespace, pod.Object.Name) {
		if event.Type == corev1.EventTypeWarning && event.Reason != "FailedScheduling" {
			reasons = append(reasons, event.Reason)
		}
	}
	events := pod.PodEvents(reasons...)
	if len(events) == 0 {
		return corev1.Event{}, false
	}
	return events[len(events)-1], true
}

// noSchedulerWaits returns the wait of a pod that no scheduler has tried to schedule.
func noSchedulerWaits(pod *facts.Pod) []Wait {
	since := pod.Object.CreationTimestamp.Time
	if pod.Object.Status.Phase != corev1.PodPending || since.IsZero() || len(pod.Object.Spec.SchedulingGates) > 0 {
		return nil
	}
	return []Wait{{Code: report.PodUnschedulable, cause: notScheduled, message: "no scheduler has looked at it", since: since, usualDuration: passing.Scheduling,
		because: []report.Evidence{pod.PodField("status.conditions[PodScheduled]", "", "each scheduler writes there why it finds no node")}}}
}

// noSchedulerFinding names the scheduler that should have handled the pod.
func noSchedulerFinding(pod *facts.Pod, w Wait) check.Finding {
	e := explanation{key: cmp.Or(pod.Object.Spec.SchedulerName, corev1.DefaultSchedulerName), shortFix: "check the scheduler", confidence: report.Likely,
		remedy: check.Remedy{Summary: "Check that kube-scheduler runs, and its log.", Steps: change.Inspect("kube-system", "get", "pods", "-l", "component=kube-scheduler")}}
	if e.key != corev1.DefaultSchedulerName {
		e.headline = fmt.Sprintf("its scheduler %s has not looked at it", e.key)
		e.because = []report.Evidence{pod.PodField("spec.schedulerName", e.key, "the only one that may place it")}
		e.remedy = check.Remedy{Action: report.ActionNext, Summary: fmt.Sprintf("Check that the scheduler %s runs, or remove schedulerName from the pod template.", e.key)}
	}
	return w.finding(pod, w.Code, e)
}
