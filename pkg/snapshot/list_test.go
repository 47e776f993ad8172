package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

const podsWithABrokenOne = `{"kind":"List","items":[
{"kind":"Pod","metadata":{"namespace":"shop","name":"web"},"spec":{"nodeName":"a"}},
{"kind":"Pod","metadata":{"namespace":"shop","name":"db","creationTimestamp":"<redacted>"},"spec":{"nodeName":"b"}},
{"kind":"Pod","metadata":{"namespace":"bank","name":"cart"},"spec":{"nodeName":"b"}}]}`

// A broken item costs itself, and is a gap: in a bundle, in a file of objects, and in the bundle that is written from that file.
func TestBrokenItemIsAGap(t *testing.T) {
	file, err := Read(strings.NewReader(podsWithABrokenOne), "pods.json")
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := file.WriteArchive(&archive); err != nil {
		t.Fatal(err)
	}
	again, err := ReadArchive(&archive)
	if err != nil {
		t.Fatal(err)
	}
	for name, s := range map[string]*Snapshot{"bundle": bundleOf(t, map[string]string{"cluster/pods.json": podsWithABrokenOne}), "file": file, "written": again} {
		for path, want := range map[string]string{"cluster/pods.json": ReasonUnreadable, "nodes/b/pods.json": ReasonUnreadable, "nodes/a/pods.json": "", "cluster/nodes.json": ""} {
			if got := Reason(s.Partial(path)); got != want {
				t.Errorf("%s: %s is partial by %q, want %q", name, path, got, want)
			}
		}
		if pods, err := s.Pods(); err != nil || len(pods) != 2 {
			t.Errorf("%s: %d pods, %v", name, len(pods), err)
		}
		if gaps := s.Unreadable(); len(gaps) != 1 || !strings.Contains(gaps[0].Detail, "shop/db") || !strings.Contains(gaps[0].Detail, "line 3") {
			t.Errorf("%s: %v", name, gaps)
		}
	}
}

func TestUnreadableListIsNotEmpty(t *testing.T) {
	const text = `{"kind":"List","items":[{"kind":"Node","metadata":{"name":"n"},"status":[]}]}`
	file, err := Read(strings.NewReader(text), "nodes.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*Snapshot{file, bundleOf(t, map[string]string{"cluster/nodes.json": text})} {
		if _, err := s.Nodes(); Reason(err) != ReasonUnreadable || len(s.Unreadable()) != 1 {
			t.Errorf("%v, %v", err, s.Unreadable())
		}
	}
}

func TestAddObjects(t *testing.T) {
	b := NewBuilder()
	for _, c := range []struct{ text, kind string }{
		{`{"metadata":{"name":"a","uid":"1"},"spec":{"nodeName":"n"}}`, "Pod"},
		{`{"kind":"Pod","metadata":{"name":"a","uid":"1"}} {"kind":"Pod","metadata":{"name":"a","uid":"2"}}`, ""},
		{`{"apiVersion":"longhorn.io/v1beta2","kind":"Node","metadata":{"name":"disk"}} {"kind":"Secret","data":{"k":"MARKER"}}`, ""},
	} {
		if _, err := b.AddObjects(strings.NewReader(c.text), "file", c.kind); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.AddObjects(strings.NewReader("Forbidden"), "events.json", "Event"); !errors.Is(err, ErrNoObjects) {
		t.Error(err)
	}
	b.Incomplete("some namespaces", "Pod")
	s, err := b.Build(Manifest{})
	if err != nil {
		t.Fatal(err)
	}
	if pods, _ := s.Pods(); len(pods) != 2 || pods[0].Spec.NodeName != "n" || pods[0].Kind != "Pod" {
		t.Errorf("pods: %v", pods)
	}
	if _, err := s.Nodes(); err == nil {
		t.Error("Longhorn's Node is a node")
	}
	if _, err := s.Events(); Reason(err) != ReasonUnreadable {
		t.Errorf("events: %v", err)
	}
	if err := s.Partial("nodes/n/pods.json"); !errors.Is(err, ErrNotCollected) {
		t.Errorf("pods of the node: %v", err)
	}
}

// Pods that share memory are equal to those that are decoded one by one, also after their defaults are filled in.
func TestLongListSharesMemory(t *testing.T) {
	const n = shareFrom + 2*chunkItems
	var items []string
	for i := range n {
		items = append(items, fmt.Sprintf(`{"kind":"Pod","apiVersion":"v1","metadata":{"name":"p%d","labels":{"app":"a%d"},"creationTimestamp":"2026-01-01T00:00:0%dZ",
"ownerReferences":[{"uid":"%d","controller":true}]},"spec":{"priority":%d,"tolerations":[{"key":"k"}],
"containers":[{"name":"c","resources":{"requests":{"cpu":"1"},"limits":{"memory":"%dMi"}}}]}}`, i, i%3, i%7, i%2, i%5, i/100))
	}
	s := bundleOf(t, map[string]string{"cluster/pods.json": "[" + strings.Join(items, ",") + "]"})
	pods, err := s.Pods()
	if err != nil || len(pods) != n {
		t.Fatal(len(pods), err)
	}
	for i, item := range items {
		var want corev1.Pod
		if err := json.Unmarshal([]byte(item), &want); err != nil {
			t.Fatal(err)
		}
		r := want.Spec.Containers[0].Resources
		r.Requests["memory"] = r.Limits["memory"]
		if !reflect.DeepEqual(pods[i], want) {
			t.Fatalf("pod %d is %v, want %v", i, &pods[i], &want)
		}
	}
	if &pods[n-1].Spec.Tolerations[0] != &pods[n-2].Spec.Tolerations[0] {
		t.Error("equal tolerations are not shared")
	}
}

func TestListMemoryIsBounded(t *testing.T) {
	d := &decoder[corev1.Pod, *corev1.Pod]{want: podKind, memory: maxListMemory - 100_000}
	if _, err := d.add([]byte(`{"spec":{"containers":[{}]}}`)); err != nil {
		t.Fatal(err)
	}
	if _, err := d.add([]byte(`{"spec":{"containers":[` + strings.Repeat("{},", 1000) + `{}]}}`)); !errors.Is(err, ErrTooManyEntries) {
		t.Errorf("3 kB that decode to 400 kB: %v", err)
	}
}

// A list may be larger than a file of a bundle. It cannot be written as one then, which must not pass for success.
func TestListLargerThanAFile(t *testing.T) {
	b := NewBuilder()
	if _, err := b.AddObjects(strings.NewReader(`{"metadata":{"name":"a"}}`), "a", "Pod"); err != nil {
		t.Fatal(err)
	}
	b.objects.lists["Pod"].size = MaxFileBytes
	if _, err := b.AddObjects(strings.NewReader(`{"metadata":{"name":"b"}}`), "b", "Pod"); err != nil {
		t.Fatal(err)
	}
	s, err := b.Build(Manifest{})
	if err != nil {
		t.Fatal(err)
	}
	if pods, err := s.Pods(); len(pods) != 2 || s.Partial("cluster/pods.json") != nil {
		t.Errorf("%d pods, %v", len(pods), err)
	}
	if err := s.WriteArchive(io.Discard); !errors.Is(err, ErrFileTooLarge) {
		t.Errorf("written: %v", err)
	}
}
