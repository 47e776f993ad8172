package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file records demo/shop, and demo/shop-fixed after the fixes that the plugin prints for it.

// shop are the Deployments of the recordings. The first is the one that is OOMKilled.
var shop = []incident{
	{
		name: "checkout", memory: "512Mi", cpuRequest: "250m", listens: true, entrypoint: java("sessions 80 64 14"),
		env:   map[string]string{"JAVA_TOOL_OPTIONS": "-Xms512m -Xmx512m"},
		truth: "A JVM's heap is as large as its limit; 80 MiB are live, and about 100 MiB are outside the heap. Cure: a heap of at most 400 MiB, or a limit of about 640Mi.",
	},
	{
		name: "search", memory: "128Mi", cpuRequest: "50m", cpu: "100m", listens: true, entrypoint: python("worker.py serve 0.2"), judge: serves,
		truth: "One thread has work for 200m. Cure: a limit of about 300m, or none.",
	},
	{
		name: "storefront", healthy: true, memory: "64Mi", listens: true, program: `echo steady; exec nginx -g "daemon off;"`,
		truth: "nginx is idle.",
	},
}

// demoRestarts is how often checkout has been killed when the first recording is made.
const demoRestarts = 3

// recordDemo writes both recordings to a directory. It fails unless the programs and verify agree that the fixes worked.
func (l *lab) recordDemo(ctx context.Context, dir string) (err error) {
	if l.plane != nil { // no further image is pushed, and the console is no part of the story
		if err := l.client.CoreV1().Pods(metav1.NamespaceDefault).Delete(ctx, console, *metav1.NewDeleteOptions(1)); err != nil {
			return err
		}
	}
	if err := l.restrict(ctx); err != nil {
		return err
	}
	var trials, broken []*trial
	for _, in := range shop {
		t := &trial{lab: l, incident: in}
		trials = append(trials, t)
		if !in.healthy {
			broken = append(broken, t)
		}
		if err := l.deploy(ctx, in); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, l.remove(ctx, in)) }()
	}
	for _, t := range trials {
		if _, err := t.expect(ctx); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	// The JVM's command line can be read only while it runs.
	if err := trials[0].await(ctx, 3*patience, "", func(context.Context) bool {
		status := appStatus(trials[0].pod)
		return status.RestartCount >= demoRestarts && status.State.Running != nil && time.Since(status.State.Running.StartedAt.Time) < 15*time.Second
	}); err != nil {
		return err
	}
	before, err := l.collectShop(ctx, "shop")
	if err != nil {
		return err
	}
	watches := make([][]byte, len(broken))
	errs := make([]error, len(broken))
	var fixing sync.WaitGroup
	for i, t := range broken {
		fixing.Go(func() { watches[i], errs[i] = t.fixAndVerify(ctx, before) })
	}
	fixing.Wait()
	if errors.Join(errs...) != nil {
		return errors.Join(errs...)
	}
	after, err := l.collectShop(ctx, "shop-fixed")
	if err != nil {
		return err
	}
	return errors.Join(pack(before, nil, filepath.Join(dir, "shop.packed")), pack(after, bytes.Join(watches, nil), filepath.Join(dir, "shop-fixed.packed")))
}

// restrict gives the namespace a LimitRange and a ResourceQuota, which the fixes must pass.
func (l *lab) restrict(ctx context.Context) error {
	core := l.client.CoreV1()
	if err := errors.Join(
		core.LimitRanges(namespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}),
		core.ResourceQuotas(namespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}),
	); err != nil {
		return err
	}
	_, rangeErr := core.LimitRanges(namespace).Create(ctx, &corev1.LimitRange{
		Name: "defaults",
		Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{{
			Type: corev1.LimitTypeContainer, DefaultRequest: resources("50m", "128Mi"), Default: resources("", "256Mi"), Max: resources("", "2Gi"),
		}}},
	}, metav1.CreateOptions{})
	_, quotaErr := core.ResourceQuotas(namespace).Create(ctx, &corev1.ResourceQuota{
		Name: "team",
		Spec: corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{
			corev1.ResourceRequestsCPU: resource.MustParse("2"), corev1.ResourceRequestsMemory: resource.MustParse("3Gi"), corev1.ResourceLimitsMemory: resource.MustParse("4Gi"),
		}},
	}, metav1.CreateOptions{})
	return errors.Join(rangeErr, quotaErr)
}

// collectShop saves the node and the Deployments, and returns the path of the bundle.
func (l *lab) collectShop(ctx context.Context, name string) (string, error) {
	base, err := l.savedAs(name)
	if err != nil {
		return "", err
	}
	args := []string{"collect", "node/" + nodeName, "--timeout=5m", "-o", base + ".tar.gz"}
	for _, in := range shop {
		args = append(args, "deploy/"+in.name)
	}
	_, err = l.noderes(ctx, l.kubeconfig, args...)
	logf("collected %s", name)
	return base + ".tar.gz", err
}

// fixAndVerify applies the fix that the plugin prints for a bundle, and returns the record of what verify then saw.
func (t *trial) fixAndVerify(ctx context.Context, bundle string) ([]byte, error) {
	r, err := t.lab.replay(ctx, bundle, "explain", "pod", t.pod.Name)
	if err != nil {
		return nil, err
	}
	if r.Answer.Fix.script() == "" {
		return nil, fmt.Errorf("%s: the answer %s has no command", t.name, r)
	}
	logf("%s: %s: %s", t.name, r, r.Answer.Fix.Command)
	if _, err := t.lab.shell(ctx, nil, r.Answer.Fix.script()); err != nil {
		return nil, err
	}
	r, err = t.verify(ctx, "fixed")
	if err != nil {
		return nil, err
	}
	seen, err := t.outcome(ctx, patience)
	if err != nil {
		return nil, err
	}
	if r.Answer.State != stateFixed || seen.verdict != working {
		return nil, fmt.Errorf("%s: verify says %s, and the program: %s", t.name, r.Answer.State, seen.evidence)
	}
	s, err := snapshot.Open(r.bundle)
	if err != nil {
		return nil, err
	}
	return s.File(workload.WatchFile)
}

// pack writes a bundle in the form that the plugin embeds, with the records of the watches that ended before it was collected.
func pack(bundle string, watches []byte, to string) error {
	s, err := openWithoutContext(bundle)
	if err == nil && watches != nil {
		s, err = s.WithFile(workload.WatchFile, watches)
	}
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := s.WritePacked(&packed); err != nil {
		return err
	}
	logf("%s: %d bytes", to, packed.Len())
	return os.WriteFile(to, packed.Bytes(), 0o644)
}

// openWithoutContext leaves out the lab's kubeconfig context, which every command in the manual would repeat.
func openWithoutContext(bundle string) (*snapshot.Snapshot, error) {
	data, err := os.ReadFile(bundle)
	if err != nil {
		return nil, err
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	files := fstest.MapFS{}
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return snapshot.FromFS(files)
		}
		if err == nil {
			data, err = io.ReadAll(archive)
		}
		if err != nil {
			return nil, err
		}
		if header.Name == "bundle.json" {
			data = contextField.ReplaceAll(data, nil)
		}
		if header.Typeflag == tar.TypeReg {
			files[header.Name] = &fstest.MapFile{Data: data}
		}
	}
}

var contextField = regexp.MustCompile(`,"context":"[^"]*"`)
