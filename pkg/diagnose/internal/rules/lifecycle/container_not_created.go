package lifecycle

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(forUnusualWaits(report.ContainerNotCreated, containerNotCreated), report.ContainerNotCreated)
}

var containerErrors = signatures.Load("container-creation")

func containerNotCreated(pod *facts.Pod, w Wait) check.Finding {
	return containerNotCreatedAs(pod, w, w.Code)
}

// containerNotCreatedAs returns the finding, under the given code, for a container that the kubelet or the runtime fails to create.
func containerNotCreatedAs(pod *facts.Pod, w Wait, code report.Code) check.Finding {
	if f, ok := w.limitTooSmall(pod, code); ok {
		return f
	}
	var because []report.Evidence
	if events := pod.PodEvents("SecurityProfilePullFailed"); len(events) > 0 && strings.Contains(w.reason, "SecurityProfile") {
		w.message = events[len(events)-1].Message
		because = []report.Evidence{facts.EventEvidence(events[len(events)-1], "why")}
	}
	e := whyNotCreated(pod, w)
	e.because = append(e.because, because...)
	return w.finding(pod, code, e)
}

// whyNotCreated explains why a container cannot be created. It looks for a missing ConfigMap or Secret, a known kubelet error, and a known
// runtime error, in that order.
func whyNotCreated(pod *facts.Pod, w Wait) explanation {
	if e, ok := missingReference(pod, w.message); ok {
		return e
	}
	kubeletCause, isKubeletError := recognize(pod, w.reason+": "+w.message, containerErrors)
	// CPUManagerUpdateFailed is used only if the message has no runtime error with a fix of its own.
	if isKubeletError && kubeletCause.reason != "CPUManagerUpdateFailed" {
		if kubeletCause.reason == "InsufficientExclusiveCPUs" && metav1.GetControllerOf(pod.Object) != nil {
			kubeletCause.remedy = deletePodFix(pod.Object, "Delete the pod: its replacement may be scheduled on a node with more free CPUs.")
		}
		return kubeletCause
	}
	cause, known := diagnosis.RuntimeCause(pod, w.message)
	if w.reason != "" && w.reason == pod.Object.Status.Reason { // the reason is that of the whole pod, as after a failed admission
		cause, known = diagnosis.Recognize(pod.Node, w.reason+": "+w.message, facts.AdmissionErrors)
	}
	switch {
	case cause.Reason == "ServicesNotSynced" && pod.NewerThanServer():
		return explanation{reason: "KubeletNewerThanAPIServer", shortFix: "update the API server", headline: "the node's kubelet is newer than the API server",
			remedy: check.Remedy{Summary: "Update all API servers first, or downgrade the kubelet: from 1.31 it lists Services in a way that older API servers reject."}}
	case known && cause.Remedy.Summary != "":
		return explanationOf(cause)
	case isKubeletError:
		return kubeletCause
	}
	return explanation{remedy: check.Remedy{Summary: "Fix the error that the runtime reports, in the pod template or on the node. Its log has more.", Steps: nodefix.ReadRuntimeLog(pod.Node)}}
}

// Messages of the kubelet about what a pod refers to.
var (
	notFound              = lazyregexp.New(`(?i)\b(configmap|secret)s? "([^"]+)" not found`)
	missingKeyError       = lazyregexp.New(`couldn't find key (\S+) in (ConfigMap|Secret) ([^/\s]+)/(\S+)`)
	missingVolumeKeyError = lazyregexp.New(`references non-existent (?:config|secret) key: (\S+)`)
)

// earlyHook matches the usual names of Helm's pre-install and pre-upgrade Jobs.
var earlyHook = lazyregexp.New(`pre-?(?:install|upgrade)`)

// isEarlyHookPod guesses from the Job's name that the pod is such a hook. Only the Job has the hook annotation.
func isEarlyHookPod(pod *facts.Pod) bool {
	owner := metav1.GetControllerOf(pod.Object)
	return owner != nil && owner.Kind == "Job" && earlyHook().MatchString(owner.Name)
}

// generatedObjects have advice for objects that a controller usually creates.
var generatedObjects = signatures.Load("generated-objects")

// missingReference names the ConfigMap or Secret, or the key of one, that the message says is missing.
func missingReference(pod *facts.Pod, message string) (explanation, bool) {
	if m := notFound().FindStringSubmatch(message); m != nil {
		kind := "Secret"
		name := m[2]
		if strings.EqualFold(m[1], "configmap") {
			kind = "ConfigMap"
		}
		e := missingObject(kind, pod.Object.Namespace, name)
		if m, ok := generatedObjects.Match(kind + "/" + name); ok {
			e.remedy.Summary = m.Fix
		} else if isEarlyHookPod(pod) {
			e.remedy.Summary = fmt.Sprintf("The Job appears to be a Helm hook, which runs before the chart's objects are created. If the chart creates %s %s, that is too late: update the chart, or create it first.", kind, name)
		}
		return e, true
	}
	if m := missingKeyError().FindStringSubmatch(message); m != nil {
		return missingKey(m[2], m[3], m[4], m[1]), true
	}
	if m := missingVolumeKeyError().FindStringSubmatch(message); m != nil {
		return explanation{reason: "KeyNotFound", key: m[1], shortFix: "add the missing key", headline: "the ConfigMap or Secret of a volume has no key " + m[1],
			remedy: check.Remedy{Summary: fmt.Sprintf("Add key %s, or correct its name in the pod template.", m[1])}}, true
	}
	return explanation{}, false
}

func missingObject(kind, namespace, name string) explanation {
	return explanation{reason: report.Reason(kind + "NotFound"), key: namespace + "/" + name, shortFix: "create the " + kind, headline: fmt.Sprintf("there is no %s %s", kind, name),
		remedy: check.Remedy{Summary: fmt.Sprintf("Create %s %s in namespace %s, or correct its name in the pod template. These exist:", kind, name, namespace),
			Steps: change.Inspect(namespace, "get", strings.ToLower(kind)+"s")}}
}

func missingKey(kind, namespace, name, key string) explanation {
	return explanation{reason: "KeyNotFound", key: namespace + "/" + name + "/" + key, shortFix: "add the missing key", headline: fmt.Sprintf("%s %s has no key %s", kind, name, key),
		remedy: check.Remedy{Summary: fmt.Sprintf("Add key %s to %s %s, or correct its name in the pod template. These keys exist:", key, kind, name),
			Steps: change.Inspect(namespace, "describe", strings.ToLower(kind)+"/"+name)}}
}
