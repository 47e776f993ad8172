// Package snapshot holds what is known of one moment of a cluster and its
// nodes: API objects, node files, and for whatever is missing the reason why.
// The same thing as files is a bundle, a folder or one .tar.gz.
//
// An absent file is never just absent. Its error is one of
//
//   - [fs.ErrNotExist]: it is known that there was no such file,
//   - [ErrNotCollected]: nobody wrote down whether there was one,
//   - a [*GapError]: it was wanted and could not be had.
//
// A file that is there and empty is no error at all, unless the kernel cannot have
// written it so: a [Node] reports such a file, or a truncated one, as a [*GapError].
//
// A snapshot is the boundary for all input. What it hands out has its credentials
// masked, its quantities normalized and its names validated.
package snapshot

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Snapshot is one moment, read lazily and safe for concurrent use. What it
// hands out is shared by all its readers and must not be changed, file contents
// excepted.
type Snapshot struct {
	tree     tree
	limits   limits
	manifest Manifest
	gaps     *gapIndex // nil: the bundle has no gaps.json

	decoded    map[string]any                           // lists that a builder has decoded, or their errors, by resource
	losses     map[string]func() (*skippedItems, error) // what each list loses to broken items, by path
	seenLosses *sync.Map                                // the Gap of each list that was read and lost something, by path

	undecodedPools func() *undecodedPools

	pods         func() ([]corev1.Pod, error)
	nodeObjects  func() ([]corev1.Node, error)
	events       func() ([]corev1.Event, error)
	replicaSets  func() ([]appsv1.ReplicaSet, error)
	deployments  func() ([]appsv1.Deployment, error)
	daemonSets   func() ([]appsv1.DaemonSet, error)
	statefulSets func() ([]appsv1.StatefulSet, error)
	jobs         func() ([]batchv1.Job, error)
	cronJobs     func() ([]batchv1.CronJob, error)
	hpas         func() ([]autoscalingv2.HorizontalPodAutoscaler, error)
	limitRanges  func() ([]corev1.LimitRange, error)
	quotas       func() ([]corev1.ResourceQuota, error)
	pdbs         func() ([]policyv1.PodDisruptionBudget, error)
	volumes      func() ([]corev1.PersistentVolume, error)
	claims       func() ([]corev1.PersistentVolumeClaim, error)
	nodeNames    func() []string
	newest       func() time.Time
	podsByNode   func() map[string][]int // indexes of pods
	podsByOwner  func() map[workload.Subject][]*corev1.Pod
	eventsFor    func() map[string][]int // indexes of events, by reason
	eventsAbout  func() map[eventSubject][]*corev1.Event
	nodesByName  func() map[string]int // indexes of nodeObjects
	derived      *sync.Map             // see Derived

	mu    *sync.Mutex // a pointer, so that overlays share it with nodes
	nodes map[string]*Node

	rawIndexes map[string]func() *rawIndex // by resource; guarded by mu
	masked     *sync.Map                   // the results of readMasked, by path

	folded   []foldedPod // all pods, if some are replicas
	unfolded *Snapshot   // the snapshot without those replicas

	edited map[string][]byte // lists that an overlay has changed, by resource
	added  map[string][]byte // files that replace those of the tree, by path
}

// Open reads the bundle at path: a folder, which stays on disk and is read as
// it is asked for, or a .tar.gz, which is unpacked into memory, also one that a
// report in HTML holds, or the smallest one, a file of objects. The name does
// not matter. A folder is guarded like an archive: symbolic links in it are not
// followed and nothing but regular files is opened.
func Open(path string) (*Snapshot, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, pathError("open", path, err)
	}
	if info.IsDir() {
		root, err := os.OpenRoot(path)
		if err != nil {
			return nil, pathError("open", path, err)
		}
		s, err := newSnapshot(newDirTree(root, standardLimits()), standardLimits())
		if err != nil {
			root.Close()
			return nil, fmt.Errorf("bundle %s: %w", quote(path), err)
		}
		return s, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, pathError("open", path, err)
	}
	defer f.Close()
	s, err := Read(f, filepath.Base(path))
	if err != nil {
		return nil, fmt.Errorf("bundle %s: %w", quote(path), err)
	}
	return s, nil
}

// Read reads a bundle as [Open] reads a file of this name: a .tar.gz, a page that holds one, or objects.
func Read(r io.Reader, name string) (*Snapshot, error) {
	in := bufio.NewReaderSize(textfile.NewReader(r), 1<<16)
	switch {
	case isArchive(in):
		return ReadArchive(in)
	case isHTMLPage(in):
		return readPage(in)
	}
	return readObjects(in, name)
}

// FromFS takes any tree with bundle.json at its top. The sizes of [Open] and
// [ReadArchive] bound it too, but that it stays within itself is fsys's business.
func FromFS(fsys fs.FS) (*Snapshot, error) {
	return newSnapshot(anyTree{fsys, standardLimits()}, standardLimits())
}

func newSnapshot(t tree, lim limits) (*Snapshot, error) {
	s := &Snapshot{tree: t, limits: lim, mu: &sync.Mutex{}, masked: &sync.Map{}, derived: &sync.Map{}, seenLosses: &sync.Map{},
		nodes: map[string]*Node{}, rawIndexes: map[string]func() *rawIndex{}}

	data, err := t.ReadFile(manifestName)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, ErrNoManifest
	case err != nil:
		return nil, pathError("open", manifestName, err)
	}
	if s.manifest, err = parseManifest(textfile.Decode(data)); err != nil {
		return nil, fmt.Errorf("%s: %w", manifestName, err)
	}

	data, err = s.read(gapsName)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, pathError("open", gapsName, err)
	default:
		gaps, err := parseGaps(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", gapsName, err)
		}
		s.gaps = indexGaps(gaps)
		if err := s.gaps.indexFailedReads(data); err != nil {
			return nil, fmt.Errorf("%s: %w", gapsName, err)
		}
	}

	s.losses = map[string]func() (*skippedItems, error){}
	s.trackNodePools()
	s.pods = lazyList[corev1.Pod](s, "pods", corev1.SchemeGroupVersion, "Pod")
	s.nodeObjects = lazyList[corev1.Node](s, "nodes", corev1.SchemeGroupVersion, "Node")
	s.events = lazyList[corev1.Event](s, "events", corev1.SchemeGroupVersion, "Event")
	s.replicaSets = lazyList[appsv1.ReplicaSet](s, "replicasets", appsv1.SchemeGroupVersion, "ReplicaSet")
	s.deployments = lazyList[appsv1.Deployment](s, "deployments", appsv1.SchemeGroupVersion, "Deployment")
	s.daemonSets = lazyList[appsv1.DaemonSet](s, "daemonsets", appsv1.SchemeGroupVersion, "DaemonSet")
	s.statefulSets = lazyList[appsv1.StatefulSet](s, "statefulsets", appsv1.SchemeGroupVersion, "StatefulSet")
	s.jobs = lazyList[batchv1.Job](s, "jobs", batchv1.SchemeGroupVersion, "Job")
	s.cronJobs = lazyList[batchv1.CronJob](s, "cronjobs", batchv1.SchemeGroupVersion, "CronJob")
	s.hpas = lazyList[autoscalingv2.HorizontalPodAutoscaler](s, "horizontalpodautoscalers", autoscalingv2.SchemeGroupVersion, "HorizontalPodAutoscaler")
	s.limitRanges = lazyList[corev1.LimitRange](s, "limitranges", corev1.SchemeGroupVersion, "LimitRange")
	s.quotas = lazyList[corev1.ResourceQuota](s, "resourcequotas", corev1.SchemeGroupVersion, "ResourceQuota")
	s.pdbs = lazyList[policyv1.PodDisruptionBudget](s, "poddisruptionbudgets", policyv1.SchemeGroupVersion, "PodDisruptionBudget")
	s.volumes = lazyList[corev1.PersistentVolume](s, "persistentvolumes", corev1.SchemeGroupVersion, "PersistentVolume")
	s.claims = lazyList[corev1.PersistentVolumeClaim](s, "persistentvolumeclaims", corev1.SchemeGroupVersion, "PersistentVolumeClaim")
	s.nodeNames = sync.OnceValue(s.listNodeNames)
	s.newest = sync.OnceValue(s.findNewestTimestamp)
	s.podsByNode, s.podsByOwner = sync.OnceValue(s.indexPods), sync.OnceValue(s.indexOwners)
	s.eventsFor = sync.OnceValue(s.indexEvents)
	s.eventsAbout = sync.OnceValue(s.indexEventSubjects)
	s.nodesByName = sync.OnceValue(s.indexNodes)
	return s, nil
}

// Manifest is what the bundle says of itself.
func (s *Snapshot) Manifest() Manifest { return s.manifest }

// File reads any file by its bundle path, such as "cluster/pods.json". The
// content is the caller's. Logs and other files of free text are masked.
func (s *Snapshot) File(path string) ([]byte, error) {
	if masking := maskFuncFor(path); masking != nil {
		data, err := s.readMasked(path, masking)
		return bytes.Clone(data), err
	}
	data, err := s.file(path)
	if _, shared := s.tree.(*memTree); shared && err == nil {
		data = append([]byte{}, data...)
	}
	return data, err
}

// file is File for those who change nothing of the content, nor hold it.
func (s *Snapshot) file(path string) ([]byte, error) {
	if !fs.ValidPath(path) {
		return nil, pathError("open", path, fs.ErrInvalid)
	}
	data, err := s.read(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = s.absence(path)
	}
	if err != nil {
		return nil, pathError("open", path, err)
	}
	return data, nil
}

func (s *Snapshot) read(path string) ([]byte, error) {
	if t, ok := s.tree.(*memTree); ok && s.added[path] == nil {
		if data, ok := t.files[path]; ok && t.deflated[path] == 0 {
			return textfile.Decode(data), nil
		}
	}
	data, err := s.readRawFile(path)
	return textfile.Decode(data), err
}

// absence is the reason why there is nothing at a bundle path.
func (s *Snapshot) absence(path string) error {
	if s.gaps == nil {
		return ErrNotCollected
	}
	if gap, ok := s.gaps.at(path); ok && gap.Reason != ReasonNotFound {
		return &GapError{gap}
	}
	return fs.ErrNotExist
}

// isElement reports whether name can be a single folder of the bundle, and an argument of a command.
func isElement(name string) bool {
	return fs.ValidPath(name) && name != "." && path.Base(name) == name && !hasByte(name, '\\') && name[0] != '-'
}
