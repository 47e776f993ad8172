package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// An alert is a Prometheus alert whose cause a command can find.
type alert struct {
	// names are the alert's names in the common rule sets, separated by spaces.
	names   string
	meaning string
	// args are the arguments of the command to run. Words in capitals are placeholders for the alert's labels.
	args string
	// reason is a word for which explain finding lists the possible causes, or "".
	reason string
}

const (
	explainAlertPod  = "explain pod POD -n NAMESPACE"
	explainAlertNode = "explain node NODE"
)

var alerts = []alert{
	{"CPUThrottlingHigh ContainerHighThrottleRate", "A container is throttled by its CPU limit in a large share of CFS periods.", explainAlertPod + " -c CONTAINER", "CPU throttled"},
	{"KubePodCrashLooping KubernetesPodCrashLooping", "A container keeps exiting, and the kubelet keeps restarting it.", explainAlertPod, "CrashLoopBackOff"},
	{"KubeContainerOOMKilled KubernetesContainerOomKiller", "A container restarted after it was OOMKilled.", explainAlertPod, "OOMKilled"},
	{"KubePodNotReady KubernetesPodNotHealthy", "A pod has not been running or ready for some time.", explainAlertPod, ""},
	{"KubeContainerWaiting", "A container has been waiting to start for a long time.", explainAlertPod, ""},
	{"KubeDeploymentReplicasMismatch KubeDeploymentRolloutStuck", "A Deployment has fewer available or updated pods than it should.", "explain deploy/DEPLOYMENT -n NAMESPACE", ""},
	{"KubeStatefulSetReplicasMismatch KubeStatefulSetUpdateNotRolledOut", "A StatefulSet has fewer ready or updated pods than it should.", "explain sts/STATEFULSET -n NAMESPACE", ""},
	{"KubeDaemonSetRolloutStuck KubeDaemonSetNotScheduled", "A DaemonSet has no ready, updated pod on some of its nodes.", "explain ds/DAEMONSET -n NAMESPACE", ""},
	{"KubeJobFailed KubeJobNotCompleted", "A Job has failed, or has been running for longer than expected.", "explain job/JOB -n NAMESPACE", ""},
	{"KubeNodeNotReady KubeNodeUnreachable KubeNodeReadinessFlapping", "A node is not Ready, or keeps losing its Ready condition.", explainAlertNode, "NotReady"},
	{"KubeNodePressure KubernetesNodeMemoryPressure KubernetesNodeDiskPressure", "A node is short of memory, disk space or process IDs.", explainAlertNode, ""},
	{"KubeNodeEviction", "The kubelet is evicting pods, because its node has crossed an eviction threshold.", explainAlertNode, "Evicted"},
	{"HostOomKillDetected", "The kernel of a node has killed a process for lack of memory.", explainAlertNode, "OOMKilled"},
	{"NodeMemoryHighUtilization NodeCPUHighUsage NodeSystemSaturation", "A node has little free memory or CPU time.", explainAlertNode, ""},
}

// findAlert looks up an alert by name, ignoring case, and also returns the name's canonical spelling.
func findAlert(word string) (a alert, name string, ok bool) {
	for _, a := range alerts {
		names := strings.Fields(a.names)
		if i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, word) }); i >= 0 {
			return a, names[i], true
		}
	}
	return alert{}, "", false
}

func alertNames() (names []string) {
	for _, a := range alerts {
		names = append(names, strings.Fields(a.names)...)
	}
	return names
}

// write prints the alert's meaning and the commands that find its cause.
func (a alert) write(w io.Writer, name string) error {
	width := helpWidth(w)
	text := name + "\n" + wrapText("  ", "  ", a.meaning, width) + "\n" +
		wrapText("", "", "To find the cause, run this with the names from the alert:", width) +
		"  " + change.Plugin(strings.Fields(a.args)...).String() + "\n"
	if a.reason != "" {
		text += "\nTo list the possible causes, run:\n  " + change.Plugin("explain", "finding", a.reason).String() + "\n"
	}
	_, err := fmt.Fprint(w, text)
	return err
}
