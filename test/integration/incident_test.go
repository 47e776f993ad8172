package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
)

// lostNode has a name as long as those of EKS.
const lostNode = "ip-10-123-145-167.eu-central-1.compute.internal"

const (
	scanOfIncident = "kubectl noderes scan -A --access=api --sample=0"
	withoutStaging = " --field-selector 'metadata.namespace!=staging'"
)

// TestScanOfAnIncident loses a node, rolls out an image that is OOMKilled and cuts the limit of a JVM, among 100 healthy pods and beside an
// old crash loop in staging. The real controllers mark the node and its pods.
func TestScanOfAnIncident(t *testing.T) {
	h := startHungry(t)
	h.supportVerify(t, logsHostOfHub)
	h.stageIncident(t)
	reader := h.terminalOf(t, "sre")

	screen := reader.paste(t, "COLUMNS=80 "+scanOfIncident)
	t.Log("\n" + screen)
	lines := strings.Split(screen, "\n")
	first := strings.Join(lines[:min(len(lines), 24)], "\n")
	if !strings.HasPrefix(lines[1], "deploy/ingress ") {
		t.Error("the screen does not start with the ingress")
	}
	for _, want := range []string{"node/" + lostNode, "deploy/web", "deploy/ledger", "FIX"} {
		if !strings.Contains(first, want) {
			t.Errorf("the first screen lacks %q", want)
		}
	}

	bundle := filepath.Join(t.TempDir(), "scan.tar.gz")
	whole := mustJSON[noderesreport.Report](t, []byte(reader.paste(t, scanOfIncident+" -o json --save-bundle '"+bundle+"'"))).Scan
	wantDown(t, whole, "ingress node-not-ready", "preview crash-loop-backoff")
	narrowed := mustJSON[noderesreport.Report](t, []byte(reader.paste(t, scanOfIncident+withoutStaging+" -o json"))).Scan
	saved := mustJSON[noderesreport.Report](t, []byte(reader.paste(t, "kubectl noderes scan -o json --from '"+bundle+"'"+withoutStaging))).Scan
	for _, scan := range []*noderesreport.Scan{narrowed, saved} {
		wantDown(t, scan, "ingress node-not-ready")
		if len(scan.Rows) != 3 || scan.Pods.Total != whole.Pods.Total-1 {
			t.Fatalf("without staging, got %d rows and %d of %d pods, want 3 rows and one pod less", len(scan.Rows), scan.Pods.Total, whole.Pods.Total)
		}
	}
	for _, row := range narrowed.Rows {
		want := actionsOf(t, reader.explainedFix(t, row.Subject))
		if got := actionsOf(t, *row.Answer.Fix); got != want {
			t.Errorf("%s: the row has the fix %s, want %s", row.Subject.Name, got, want)
		}
	}

	node := reader.paste(t, "kubectl noderes explain node "+lostNode+" --access=api")
	if !strings.Contains(node, "edge/ingress") || strings.Contains(node, "edge/cache") {
		t.Errorf("want only edge/ingress as down:\n%s", node)
	}
	posted, _, _ := strings.Cut(reader.paste(t, scanOfIncident+" -o markdown"), "<details>")
	if strings.Count(posted, "\n") >= 25 || !strings.Contains(posted, "edge/ingress") {
		t.Errorf("want at most 25 lines, with edge/ingress:\n%s", posted)
	}
}

func wantDown(t *testing.T, scan *noderesreport.Scan, want ...string) {
	t.Helper()
	var got []string
	for _, down := range scan.Down {
		got = append(got, down.Subject.Name+" "+string(down.Code))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: down are %q, want %q", scan.Of, got, want)
	}
}

// explainedFix returns the fix that explain has for a node or a Deployment.
func (terminal terminal) explainedFix(t *testing.T, subject noderesreport.Subject) noderesreport.Fix {
	t.Helper()
	const flags = " --access=api --sample=0 -o json"
	if subject.Kind == "Node" {
		return *mustJSON[noderesreport.Report](t, []byte(terminal.paste(t, "kubectl noderes explain node "+subject.Name+flags))).Answer.Fix
	}
	return firstFixOf(t, terminal.paste(t, "kubectl noderes explain deploy/"+subject.Name+" -n "+subject.Namespace+flags))
}

// incidentDeployment is a Deployment of the scene. Its pods run on the nodes that are labelled for nodes.
type incidentDeployment struct {
	namespace, name, nodes string
	replicas               int
	// tag is that of the image, and settings are further fields of the container.
	tag, settings string
}

func (d incidentDeployment) apply(t *testing.T, operator terminal) {
	t.Helper()
	manifest := fmt.Sprintf("{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s}, spec: {replicas: %d, selector: {matchLabels: {app: %[1]s}}, "+
		"template: {metadata: {labels: {app: %[1]s}, annotations: {%[3]s: 'true'}}, spec: {nodeSelector: {for: %s}, "+
		"containers: [{name: app, image: 'app.invalid/app:%s', %s}]}}}}", d.name, d.replicas, backsOff, d.nodes, d.tag, d.settings)
	writeTree(t, operator.dir, map[string]string{"deployment.yaml": manifest})
	operator.paste(t, "kubectl apply --validate=false -f deployment.yaml -n "+d.namespace)
}

// hasPods returns a condition: there are exactly so many Ready pods, and so many that run but are not Ready.
func hasPods(ready, unready int) func([]corev1.Pod) bool {
	return func(pods []corev1.Pod) bool {
		counts := map[bool]int{}
		for i := range pods {
			if pods[i].Status.Phase == corev1.PodRunning {
				counts[isReady(&pods[i])]++
			}
		}
		return len(pods) == ready+unready && counts[true] == ready && counts[false] == unready
	}
}

func (h *hungry) stageIncident(t *testing.T) {
	t.Helper()
	for i := range 6 {
		h.addNodeWithLogs(t, fmt.Sprint("fleet-", i), "fleet", logsHostOfHub)
	}
	h.addNodeWithLogs(t, lostNode, "edge", logsHostOfHub)
	for _, namespace := range []string{"fleet", "edge", "pay", "staging"} {
		h.ensureNamespace(t.Context(), t, namespace)
	}
	operator := h.terminalOf(t, "admin", "system:masters")
	incidentDeployment{"edge", "ingress", "edge", 1, "1.0.0", ""}.apply(t, operator)
	incidentDeployment{"edge", "cache", "edge", 1, "1.0.0", ""}.apply(t, operator)
	h.until(t, "edge", "the edge serves", hasPods(2, 0))
	// Only the cache gets a replica on another node.
	h.addNodeWithLogs(t, "edge-1", "edge", logsHostOfHub)
	operator.paste(t, "kubectl cordon "+lostNode+" && kubectl scale deploy/cache -n edge --replicas=2")
	h.until(t, "edge", "the cache has a second pod", hasPods(3, 0))
	operator.paste(t, "kubectl uncordon "+lostNode)

	for i := range 5 {
		incidentDeployment{"fleet", fmt.Sprint("app-", i), "fleet", 20, "1.0.0", ""}.apply(t, operator)
	}
	const jvm = "env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx256m}], resources: {limits: {memory: %s}}"
	ledger := incidentDeployment{"pay", "ledger", "fleet", 2, "1.0.0", fmt.Sprintf(jvm, "512Mi")}
	ledger.apply(t, operator)
	h.stageOldCrashLoop(t, operator)
	h.until(t, "fleet", "100 pods serve", hasPods(100, 0))
	h.until(t, "pay", "the ledger serves", hasPods(2, 0))

	h.stageBadRollout(t, badRollout{kind: "Deployment", hasProbe: true, change: badImage, goodRevisions: 1}, "shop")
	h.starved.Store("pay", true)
	ledger.settings = fmt.Sprintf(jvm, "256Mi")
	ledger.apply(t, operator)
	h.until(t, "pay", "the new ledger is killed", hasPods(2, 1))
	h.lost.Store(lostNode, true) // last, because its pods are evicted after five minutes
	h.until(t, "edge", "the node controller has marked the pods of the lost node", hasPods(1, 2))
}

// stageOldCrashLoop gives staging one pod that has been crashing for a day.
func (h *hungry) stageOldCrashLoop(t *testing.T, operator terminal) {
	t.Helper()
	incidentDeployment{"staging", "preview", "fleet", 1, brokenTag, ""}.apply(t, operator)
	pod := h.until(t, "staging", "the preview is scheduled", func(pods []corev1.Pod) bool { return len(pods) == 1 && pods[0].Spec.NodeName != "" })[0]
	setStatus(&pod, true)
	pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(time.Now().Add(-24 * time.Hour))
	status := &pod.Status.ContainerStatuses[0]
	status.RestartCount = 288
	status.LastTerminationState.Terminated.Reason = "Error"
	status.LastTerminationState.Terminated.ExitCode = 1
	_, err := h.admin.CoreV1().Pods(pod.Namespace).UpdateStatus(t.Context(), &pod, metav1.UpdateOptions{})
	noError(t, err)
}
