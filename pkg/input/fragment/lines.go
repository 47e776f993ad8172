package fragment

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// killedRow is a row of kubectl get pods.
var killedRow = lazyregexp.New(`(?m)^[ \t]*(?:([a-z0-9-]+)[ \t]+)?([a-z0-9][a-z0-9.-]*)[ \t]+[0-9]+/[0-9]+[ \t]+(OOMKilled|Evicted|OutOf\S+|` +
	strings.Join(rejections, "|") + `)[ \t]+([0-9]{1,9})\b`)

// HasLines reports whether [Set.AddLines] finds anything in a text.
func HasLines(text string) bool {
	data := []byte(text)
	for _, m := range slices.Concat(messages, pendingMessages, nodeMessages) {
		if unwrap.FindNear(m.pattern(), data, m.hints...) != nil {
			return true
		}
	}
	if unwrap.FindNear(drainError(), data, "error when ") != nil {
		return true
	}
	return unwrap.FindNear(killedRow(), data, "OOMKilled ", "OOMKilled\t", "Evicted ", "Evicted\t", "Error ", "Error\t", "OutOf", "NodeAffinity") != nil
}

// AddLines adds the pods that single lines of text imply: rows of kubectl get pods with the status OOMKilled, or else known event messages.
// A row with the status Evicted or a rejection counts unless such a message says more.
// Use it only for a text that has no other status, because such a line usually repeats one.
func (s *Set) AddLines(text string) {
	rows := killedRow().FindAllStringSubmatch(text, maxParts+1)
	if len(rows) > maxParts {
		rows = rows[:maxParts]
		s.Drop("the rows of kubectl get pods after the first %d that have failed: pass the output of kubectl get pods -o json", maxParts)
	}
	hasKill := slices.ContainsFunc(rows, func(row []string) bool { return row[3] == "OOMKilled" })
	if !hasKill && (s.addMessages(text) || s.addDrainErrors(text)) {
		return
	}
	for _, row := range rows {
		if row[3] == "OOMKilled" {
			restarts, _ := strconv.ParseInt(row[4], 10, 32) // nine digits fit
			s.addKill(row[1], row[2], int32(restarts))
		} else if !slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return p.Name == row[2] }) {
			s.AddPod(podOfEvents(metav1.ObjectMeta{Namespace: row[1], Name: row[2]}, []corev1.Event{{Reason: row[3]}}), nil)
		}
	}
}

// addKill records an OOMKilled row of kubectl get pods. The row does not name the container, so an unknown one gets the status. Repeated
// rows, as from kubectl get -w, update the same pod.
func (s *Set) addKill(namespace, name string, restarts int32) {
	i := slices.IndexFunc(s.Pods, func(p corev1.Pod) bool { return p.Name == name })
	if i < 0 {
		i = len(s.Pods)
		s.AddPod(podOfEvents(metav1.ObjectMeta{Namespace: namespace, Name: name}, nil), nil)
	}
	pod := &s.Pods[i]
	if !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == Unknown }) {
		AddUnseenContainer(pod, Unknown)
	}
	end := &corev1.ContainerStateTerminated{Reason: "OOMKilled"}
	CompleteTermination(pod, Unknown, end, false)
	pod.Spec.NodeName = cmp.Or(pod.Spec.NodeName, Unknown)
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: Unknown, RestartCount: restarts, State: corev1.ContainerState{Terminated: end}}}
}
