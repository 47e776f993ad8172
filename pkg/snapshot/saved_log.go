package snapshot

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// kubeletLine matches a log line of the kubelet, or of a program that embeds it: in journal format, where it captures the host name,
// or with a klog header.
var kubeletLine = lazyregexp.New(`(?m)^(?:[A-Z][a-z]{2} [ 0-9]{2} [0-9:]{8}(?:\.[0-9]{1,9})?|[0-9]{4}-[0-9]{2}-[0-9]{2}T\S{1,40}) ([A-Za-z0-9.-]{1,253}) (?:kubelet|kubenswrapper|k3s|rke2|microk8s|k0s|hyperkube)\S{0,40}: |^[IWEF][0-9]{4} [0-9:.]{8,20} +[0-9]+ [\w.-]+\.go:[0-9]+\] `)

// nodeAttribute matches the node="NAME" attribute in a kubelet log.
var nodeAttribute = lazyregexp.New(`\bnode="([a-z0-9.-]{1,253})"`)

// kernelLine is a line of a kernel's log, recognized by its timestamp, its sender, or the text of an OOM kill.
var kernelLine = lazyregexp.New(`(?m)^(?:<[0-9]{1,3}>)?\[ *[0-9]{1,9}\.[0-9]{6}\] |^[^\n]{0,80} ([A-Za-z0-9.-]{1,253}) kernel: |invoked oom-killer: |oom-kill:constraint=| killed as a result of limit of |Memory cgroup (?:out of memory|stats for)|Out of memory: Kill|Killed process [0-9]+ \(`)

// findKernelLine returns the submatches of kernelLine for a kernel log line in text, or nil if there is none.
func findKernelLine(text []byte) [][]byte {
	return unwrap.FindNear(kernelLine(), text, "] ", " kernel: ", "oom-kill", " killed as ", "Memory cgroup ", "Kill")
}

// logSniffBytes is how much of a text is searched for a kubelet log line.
const logSniffBytes = 64 << 10

// findKubeletLine returns the submatches of kubeletLine for a line near the start of text, or nil if there is none.
func findKubeletLine(text []byte) [][]byte {
	return kubeletLine().FindSubmatch(unwrap.WithoutClientLog(text[:min(logSniffBytes, len(text))]))
}

// IsLog reports whether a text has lines of a kubelet's or a kernel's log.
func IsLog(text []byte) bool {
	return findKubeletLine(text) != nil || findKernelLine(text) != nil
}

// AddLog adds a kubelet log, a kernel log or a journal with both to the snapshot. It stores the log under [Builder.NodeOfLog], or
// else under node, and returns that name. It returns "" if data is not such a log.
func (b *Builder) AddLog(data []byte, node string) (string, error) {
	byKubelet := findKubeletLine(data)
	byKernel := findKernelLine(data)
	if byKubelet == nil && byKernel == nil {
		return "", nil
	}
	node = cmp.Or(b.NodeOfLog(data), node)
	for file, found := range map[string][][]byte{"kubelet.log": byKubelet, "kernel.log": byKernel} {
		if found == nil {
			continue
		}
		if err := b.Add("nodes/"+node+"/"+file, data); err != nil {
			return "", err
		}
	}
	return node, nil
}

// NodeOfLog returns the node that wrote a log, or "". That is the host which the log names. A node's name can differ from its host name,
// so an unknown host gives way to the node of an added pod whose UID or container ID is in the log.
func (b *Builder) NodeOfLog(data []byte) string {
	start := data[:min(logSniffBytes, len(data))]
	host := firstHostName(findKubeletLine(data), findKernelLine(data), nodeAttribute().FindSubmatch(start))
	b.mu.Lock()
	defer b.mu.Unlock()
	pods := b.objects.lists["Pod"]
	if isNode := host != "" && b.objects.nodes[host]; isNode || pods == nil {
		return host
	}
	nodeByID := map[string]string{}
	for _, chunk := range pods.decoder.(*decoder[corev1.Pod, *corev1.Pod]).chunks {
		for i := range chunk {
			for _, id := range loggedIDsOf(&chunk[i]) {
				nodeByID[id] = chunk[i].Spec.NodeName
			}
		}
	}
	for line := range bytes.Lines(data) {
		for _, id := range loggedID().FindAll(line, -1) {
			if node := nodeByID[strings.ReplaceAll(string(id), "_", "-")]; isElement(node) {
				return node
			}
		}
	}
	return host
}

// loggedID matches a container ID or a pod's UID, which has underscores in the name of a systemd cgroup.
var loggedID = lazyregexp.New(`[0-9a-f]{8}(?:[-_][0-9a-f]{4}){3}[-_][0-9a-f]{12}|[0-9a-f]{12,}`)

func loggedIDsOf(pod *corev1.Pod) []string {
	ids := []string{string(pod.UID)}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		ids = append(ids, path.Base(status.ContainerID))
		if end := status.LastTerminationState.Terminated; end != nil {
			ids = append(ids, path.Base(end.ContainerID))
		}
	}
	return ids
}

// firstHostName returns the first host name that can be used as a node's directory, or "". Each match is nil, or captures the name in its
// first group.
func firstHostName(matches ...[][]byte) string {
	for _, match := range matches {
		if match != nil && isElement(string(match[1])) && len(bytes.Trim(match[1], ".-")) > 0 {
			return string(match[1])
		}
	}
	return ""
}

// readLog builds a snapshot from a single log. It returns nil if the text is not a kubelet or kernel log.
func readLog(data []byte) (*Snapshot, error) {
	b := NewBuilder()
	if node, err := b.AddLog(data, fragment.Unknown); node == "" {
		return nil, err
	}
	for _, path := range []string{"cluster", "nodes"} {
		b.Gap(Gap{Path: path, Reason: ReasonNotCollected, Detail: "the input is only a log; run kubectl noderes collect"})
	}
	return b.Build(Manifest{})
}
