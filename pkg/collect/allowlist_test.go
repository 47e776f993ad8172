package collect

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// provisioner has the fields of Karpenter before 0.32 that may hold user data.
type provisioner struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		UserData string            `json:"userData"`
		Provider map[string]string `json:"provider"`
	} `json:"spec"`
}

// controllerRevision has the patch that StatefulSets and DaemonSets store as raw JSON.
type controllerRevision struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Data     struct {
		Spec appsv1.DaemonSetSpec `json:"spec"`
	} `json:"data"`
}

// scaledJob has the template of KEDA's next Job, and the triggers, whose metadata may hold credentials.
type scaledJob struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		JobTargetRef batchv1.JobSpec     `json:"jobTargetRef"`
		Triggers     []map[string]string `json:"triggers"`
	} `json:"spec"`
}

var collectedKinds = map[string]any{
	"pods": corev1.Pod{}, "nodes": corev1.Node{}, "events": corev1.Event{}, "limitranges": corev1.LimitRange{}, "resourcequotas": corev1.ResourceQuota{},
	"persistentvolumes": corev1.PersistentVolume{}, "persistentvolumeclaims": corev1.PersistentVolumeClaim{}, "poddisruptionbudgets": policyv1.PodDisruptionBudget{},
	"deployments": appsv1.Deployment{}, "replicasets": appsv1.ReplicaSet{}, "statefulsets": appsv1.StatefulSet{}, "daemonsets": appsv1.DaemonSet{},
	"jobs": batchv1.Job{}, "cronjobs": batchv1.CronJob{}, rulesReviews: authorizationv1.SelfSubjectRulesReview{},
	NodePools: karpenter.NodePool{}, "nodeclaims.karpenter.sh": karpenter.NodeClaim{}, provisioners: provisioner{}, ec2NodeClasses: provisioner{}, aksNodeClasses: provisioner{},
	resourceClaims: resourcev1.ResourceClaim{}, resourceSlices: resourcev1.ResourceSlice{}, deviceClasses: resourcev1.DeviceClass{},
	priorityClasses: schedulingv1.PriorityClass{},
	"configmaps":    corev1.ConfigMap{}, vpas: provisioner{}, "scaledjobs.keda.sh": scaledJob{},
	"horizontalpodautoscalers": autoscalingv2.HorizontalPodAutoscaler{}, "controllerrevisions": controllerRevision{}, "replicationcontrollers": corev1.ReplicationController{},
}

// planted is an object of a type with a marker in every string, and in a field of every struct that the type does not have. A
// marker names its own path.
func planted(t reflect.Type, path string) any {
	if t.Kind() == reflect.Pointer {
		return planted(t.Elem(), path)
	}
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) { // times and quantities
		return nil
	}
	switch t.Kind() {
	case reflect.String:
		return "MARK(" + strings.TrimPrefix(path, ".") + ")"
	case reflect.Slice:
		if item := planted(t.Elem(), path); item != nil {
			return []any{item}
		}
	case reflect.Map:
		if value := planted(t.Elem(), path+".KEY"); value != nil {
			return map[string]any{"KEY": value}
		}
	case reflect.Struct:
		o := map[string]any{"unknown": planted(reflect.TypeFor[string](), path+".unknown")}
		for field := range t.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if name == "" && field.Anonymous {
				maps.Copy(o, planted(field.Type, path).(map[string]any))
			} else if name != "" && name != "-" && (path != "" || name != "kind") {
				if value := planted(field.Type, path+"."+name); value != nil {
					o[name] = value
				}
			}
		}
		if path == "" {
			delete(o, "kind") // an item of another kind is dropped whole
		}
		return o
	}
	return nil
}

// documented expands a section of allowlist.txt into the paths below which a string may survive. It shares no code with apply.
func documented(words map[string][]string, section, prefix string) (paths []string) {
	for _, word := range words[section] {
		field, name, _ := strings.Cut(word, "=")
		switch {
		case word[0] == '+':
			paths = append(paths, documented(words, word[1:], prefix)...)
		case words[name] != nil:
			paths = append(paths, documented(words, name, prefix+field+".")...)
		case name == "env":
			paths = append(paths, prefix+field+".name", prefix+field+".valueFrom")
		case name == "" || name == "mask" || name == "path":
			paths = append(paths, prefix+field)
		}
	}
	return paths
}

var (
	marker = regexp.MustCompile(`MARK\(([^)]*)\)`)
	// never holds whatever the allowlist says.
	never = regexp.MustCompile(`(?:^|\.)(?:annotations|managedFields|env\.value|command|args|httpHeaders|options|mountOptions|volumeAttributes|userData|provider|gmsaCredentialSpec)(?:\.|$)`)
)

func checkMarkers(t *testing.T, section string, data []byte) {
	t.Helper()
	paths := documented(allowlist.Words(), section, "")
	if !bytes.Contains(data, []byte("MARK(metadata.name)")) {
		t.Errorf("%s: the object is lost: %s", section, data)
	}
	for _, m := range marker.FindAllSubmatch(data, -1) {
		path := string(m[1])
		listed := slices.ContainsFunc(paths, func(p string) bool { return path == p || strings.HasPrefix(path, p+".") })
		ofDevice := strings.Contains(path, "allocatedResourcesStatus") // a driver's, not the pod's
		if !listed || never.MatchString(path) || (strings.HasPrefix(section, neighbour) && strings.HasSuffix(path, "message") && !ofDevice) {
			t.Errorf("%s: %s survives", section, path)
		}
	}
}

// A marker in every string of every collected kind survives only in the documented fields, on each way into a bundle.
func TestMarkersSurviveOnlyOnTheAllowlist(t *testing.T) {
	t.Parallel()
	for resource := range kinds {
		if collectedKinds[resource] == nil {
			t.Errorf("%s are collected, and not tested", resource)
		}
	}
	for resource, zero := range collectedKinds {
		o := planted(reflect.TypeOf(zero), "").(map[string]any)
		if resource == "events" {
			o["involvedObject"].(map[string]any)["kind"] = "Pod"
		}
		data, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		reduced := resource
		if allowlist.Section(neighbour+resource) != nil {
			reduced = neighbour + resource
		}
		for as, section := range map[rank]string{own: resource, ofNode: reduced, ofCluster: reduced} {
			object, _, err := redact(data, resource, as)
			if take := beside[resource]; take != nil && as == ofCluster {
				_, object, err = take(apiclient.ListItem{Data: data})
			}
			if err != nil {
				t.Fatalf("%s: %v", resource, err)
			}
			checkMarkers(t, section, object)
		}
		for asked, section := range map[bool]string{true: resource, false: reduced} {
			name := "cluster/" + resource + ".json"
			passed := passOn(t, asked, map[string]string{name: fmt.Sprintf(`{"kind":"List","items":[%s]}`, data)})
			object, err := passed.File(name)
			if err != nil {
				t.Fatal(err)
			}
			checkMarkers(t, section, object)
		}
	}
}

// passOn redacts a bundle of an older release, and checks that a second redaction changes nothing.
func passOn(t *testing.T, asked bool, files map[string]string) *snapshot.Snapshot {
	t.Helper()
	fsys := fstest.MapFS{"bundle.json": {Data: []byte(`{"formatVersion":1,"tool":"kubectl-noderes 0.1"}`)}}
	for name, text := range files {
		fsys[name] = &fstest.MapFile{Data: []byte(text)}
	}
	s, err := snapshot.FromFS(fsys)
	var archives [2]bytes.Buffer
	for i := range archives {
		if err == nil {
			err = s.WriteArchiveOf(&archives[i], redactorOf(s, func(string) bool { return asked }))
		}
		if err == nil {
			s, err = snapshot.ReadArchive(bytes.NewReader(archives[i].Bytes()))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(archives[0].Bytes(), archives[1].Bytes()) {
		t.Error("a second redaction changes the bundle")
	}
	return s
}

// A misspelt section or filter would drop its field without a word.
func TestAllowlistNamesExist(t *testing.T) {
	words := allowlist.Words()
	for section, list := range words {
		for _, word := range list {
			_, name, _ := strings.Cut(word, "=")
			if word[0] == '+' {
				name = word[1:]
			}
			if words[name] == nil && !slices.Contains([]string{"", "mask", "annotations", "sizing", "sizing-args", "settings", "env", "sizing-env", "path", "empty", "stock", "topology", "writers", "resizes", "digest", "opaque", "digests", "hashed-annotations", "revision-annotations", "nodepool-annotations"}, name) {
				t.Errorf("%s: %s", section, word)
			}
		}
	}
}

func TestNeighbourKeepsWhatExplainsTheNode(t *testing.T) {
	const pod = `{"metadata":{"name":"p","annotations":{"karpenter.sh/do-not-disrupt":"true","vpaUpdates":"by web","kapp.k14s.io/original":"hush"}},
		"spec":{"containers":[{"name":"a","resources":{"limits":{"memory":"1Gi"}}}],"volumes":[{"name":"v","csi":{"driver":"d","volumeAttributes":{"k":"hush"}}}]},
		"status":{"reason":"Evicted","message":"The node was low on resource: memory.",
		"containerStatuses":[{"name":"a","lastState":{"terminated":{"reason":"OOMKilled","message":"hush"}}}]}}`
	onNode, _, err := redact([]byte(pod), "pods", ofNode)
	_, elsewhere, errTyped := beside["pods"](apiclient.ListItem{Data: []byte(pod)})
	if err != nil || errTyped != nil {
		t.Fatal(err, errTyped)
	}
	for _, got := range []string{string(onNode), string(elsewhere)} {
		for _, want := range []string{"do-not-disrupt", "by web", "1Gi", `"driver":"d"`, "low on resource", "OOMKilled"} {
			if !strings.Contains(got, want) || strings.Contains(got, "hush") {
				t.Errorf("want %s and no secret: %s", want, got)
			}
		}
	}
}

func TestFilesOfANodeArePassedOnMasked(t *testing.T) {
	files := map[string][2]string{ // what is there, and what must stay
		"notes.txt":                                     {"hush"},
		"nodes/n/userdata.txt":                          {"hush"},
		"nodes/n/root/proc/cmdline":                     {"ro talos.config=https://c/hush isolcpus=domain,2-3\n", "isolcpus=domain,2-3\n"},
		"nodes/n/kernel.log":                            {"[0.1] Kernel command line: k3s.join=hush psi=1\r\n[9.0] oom-kill:constraint=CONSTRAINT_MEMCG\n", "line: psi=1\r\n[9.0] oom-kill:"},
		"nodes/n/kubelet.log":                           {"E0101 Env:[]EnvVar{EnvVar{Name:A,Value:hush,ValueFrom:nil,},} --root-dir=/k\n", "--root-dir=/k"},
		"nodes/n/configz.json":                          {`{"kubeletconfig":{"staticPodURL":"https://hush","maxPods":7}}`, "maxPods"},
		"nodes/n/root/etc/join.yaml":                    {"kind: KubeletConfiguration\n---\nkind: JoinConfiguration\ntoken: hush\n"},
		"cluster/ec2nodeclasses.karpenter.k8s.aws.json": {`{"items":[{"spec":{"userData":"hush"}}]}`},
	}
	texts := map[string]string{}
	for name, f := range files {
		texts[name] = f[0]
	}
	passed := passOn(t, true, texts)
	for name, f := range files {
		if data, _ := passed.File(name); bytes.Contains(data, []byte("hush")) || !bytes.Contains(data, []byte(f[1])) {
			t.Errorf("%s: %q", name, data)
		}
	}
}
