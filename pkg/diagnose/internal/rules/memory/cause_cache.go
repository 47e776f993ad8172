package memory

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// memoryVolumeCause finds files in a memory-backed emptyDir, which count against the limit and outlive the container.
func memoryVolumeCause(exhausted exhaustedLimit) (cause, bool) {
	v, ok := fullestVolume(exhausted.Pod)
	mapped := slices.ContainsFunc(exhausted.processes, func(p profile.Process) bool { return p.Shmem > exhausted.usage.shmem/2 })
	used, measured := volumeUse(exhausted.Pod, v.Name)
	// If a process maps most of the shared memory and the volume is not known to hold half of it, it is a segment rather than files.
	sharedSegment := mapped && (!measured || used < exhausted.usage.shmem/2)
	if !ok || exhausted.usage.largestKind() != shmemKind || sharedSegment {
		return cause{}, false
	}
	why := cause{reason: reasonVolumeFull, because: volumeEvidence(exhausted.Pod),
		text: fmt.Sprintf("Files in memory-backed volume %s count against the limit and survive restarts", v.Name)}
	var fix check.Remedy
	fix, why.shortFix = volumeFix(exhausted.Pod, exhausted.Container, v, exhausted.limit)
	why.fixes = []check.Remedy{fix}
	return why, true
}

// withUnmeasuredVolume names a memory-backed volume as the possible cause of a kill, if nothing shows what kind of memory filled the limit.
func withUnmeasuredVolume(exhausted exhaustedLimit, why cause) cause {
	if !exhausted.killed || exhausted.usage.total > 0 {
		return why
	}
	volumes := exits.MemoryVolumes(exhausted.Pod)
	i := slices.IndexFunc(volumes, exhausted.mayBeFilledBy)
	if i < 0 {
		return why
	}
	why.text = fmt.Sprintf("Files in memory-backed volume %s count against the limit, and may have filled it", volumes[i].Name)
	why.confidence = report.Possible
	why.because = volumeEvidence(exhausted.Pod)
	return why
}

// mayBeFilledBy reports whether the container can write to a memory-backed volume that may hold a quarter of its limit.
func (e exhaustedLimit) mayBeFilledBy(volume corev1.Volume) bool {
	i := slices.IndexFunc(e.Container.VolumeMounts, func(mount corev1.VolumeMount) bool { return mount.Name == volume.Name && !mount.ReadOnly })
	if i < 0 {
		return false
	}
	significant := e.limit / 4
	if used, measured := volumeUse(e.Pod, volume.Name); measured {
		return used >= significant
	}
	if size := volume.EmptyDir.SizeLimit; size != nil && size.Sign() > 0 {
		return uint64(size.Value()) >= significant
	}
	// Injected sidecars keep their configuration and credentials in such volumes.
	mountPath := e.Container.VolumeMounts[i].MountPath
	return !slices.ContainsFunc([]string{"/etc/", "/run/", "/var/run/", "/vault/"}, func(prefix string) bool { return strings.HasPrefix(mountPath, prefix) })
}

// fullestVolume is the memory-backed volume that most likely holds the pod's tmpfs pages.
func fullestVolume(pod *facts.Pod) (corev1.Volume, bool) {
	volumes := exits.MemoryVolumes(pod)
	var fullest corev1.Volume
	var maxUsed uint64
	for _, v := range volumes {
		if used, _ := volumeUse(pod, v.Name); used > maxUsed || len(volumes) == 1 {
			fullest = v
			maxUsed = used
		}
	}
	return fullest, fullest.Name != ""
}

func isMountedAtDevShm(pod *facts.Pod, v corev1.Volume) bool {
	return slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
		return slices.ContainsFunc(container.VolumeMounts, func(m corev1.VolumeMount) bool {
			return m.Name == v.Name && strings.TrimSuffix(m.MountPath, "/") == memsize.DevShm
		})
	})
}

// volumeFix returns the fix for a full memory-backed volume: add its size to the limit. A volume that can fill the whole limit moves to
// disk instead, unless it has to be in memory.
func volumeFix(pod *facts.Pod, container facts.Container, v corev1.Volume, limit uint64) (remedy check.Remedy, shortFix string) {
	size := uint64(0)
	if v.EmptyDir.SizeLimit != nil {
		size = uint64(max(v.EmptyDir.SizeLimit.Value(), 0))
	}
	if belowLimit := size > 0 && size < limit; belowLimit || isMountedAtDevShm(pod, v) {
		var need memsize.Need
		if size > 0 {
			need = memsize.Need{Limit: limit + size, Why: fmt.Sprintf("the increase equals the volume's sizeLimit of %s.", v.EmptyDir.SizeLimit)}
		}
		if r, ok := memsize.RaiseLimit(pod, container, container.Name == "", need); ok {
			return r, "raise the memory limit"
		}
		return check.Remedy{Summary: "Raise limits.memory by the size of the volume."}, "raise the memory limit"
	}
	remedy = fix.Configure(pod, fmt.Sprintf("Move volume %s to disk. In memory, it can fill the whole limit.", v.Name), change.Resources{Volume: v.Name, OnDisk: true})
	return memsize.WithSideEffect(remedy, "The files then go to the node's disk: delete old ones, and keep secrets out of them."), "move the volume to disk"
}

// sharedBuffersCause finds a PostgreSQL buffer pool that is too large. The pool is shared memory, which the kernel cannot reclaim.
func sharedBuffersCause(exhausted exhaustedLimit) (cause, bool) {
	flag, presence := exhausted.Flag(program.SharedBuffers)
	isSet := presence == profile.Set
	targetSize := memsize.RoundDown(exhausted.limit / 4)
	filled := exhausted.usage.largestKind() == shmemKind
	if exhausted.Runtime.Name != program.PostgreSQL || targetSize == 0 {
		return cause{}, false
	}
	smallEnough := isSet && flag.Bytes <= exhausted.limit/2
	// Unless shared memory is the largest kind, the pool is blamed only if its size is known and the usage was not measured.
	otherMemory := !filled && (!isSet || exhausted.usage.total > 0)
	if smallEnough || otherMemory {
		return cause{}, false
	}
	why := cause{reason: reasonSharedBuffers, shortFix: "lower shared_buffers", confidence: provenIf(isSet && filled), because: exhausted.Because,
		text: "Most likely PostgreSQL's shared_buffers is too large for the limit", arithmetic: fmt.Sprintf("25%% of %s = %s", memsize.FormatSize(exhausted.limit), memsize.FormatSize(targetSize))}
	s, _ := exhausted.Runtime.Setting(program.SharedBuffers)
	// Shared memory that fills the limit is evidence of the pool, even if its size was not seen.
	choice := memsize.Choice{Edit: setting.Set(exhausted.Profile, setting.SizeOption(s, targetSize)), Goal: "Give the buffer pool a quarter of the limit.", PreferEdit: true, Need: &memsize.Need{}, Condition: "To keep the buffer pool's size"}
	if isSet {
		why.text = setting.DescribeFlag(flag) + " is too large for the limit"
		why.because = append(slices.Clip(why.because), flag.Evidence)
		choice.Need = needForCache(flag.Bytes)
	}
	why.fixes = choice.Fixes(exhausted.Profile)
	return why, true
}

// needForCache returns the limit that a cache of a fixed size requires.
func needForCache(size uint64) *memsize.Need {
	return &memsize.Need{Limit: memsize.RoundUp(size / 2 * 3), Why: fmt.Sprintf("it has to hold the %s, and half as much for the rest of the program.", memsize.FormatSize(size))}
}

// oversizedCacheCause finds a cache whose configured size is too close to the limit. The fix gives it half of the limit, which leaves the
// rest for connections, fragmentation and forks.
func oversizedCacheCause(exhausted exhaustedLimit) (cause, bool) {
	flag, presence := exhausted.Flag(program.CacheMax)
	isSet := presence == profile.Set
	targetSize := memsize.RoundDown(exhausted.limit / 2)
	if !isSet || flag.Bytes <= exhausted.limit/5*4 || targetSize == 0 {
		return cause{}, false
	}
	why := cause{reason: reasonCacheExceedsLimit, shortFix: "shrink the cache", because: []report.Evidence{flag.Evidence},
		text: fmt.Sprintf("%s lets the cache grow to %s, and the program needs memory beyond that", setting.DescribeFlag(flag), memsize.FormatSize(flag.Bytes))}
	if targetSize < uint64(flag.Minimum) {
		why.shortFix = "raise the memory limit"
		why.fixes = raiseLimitForMinimumCacheFixes(exhausted, flag)
		return why, true
	}
	why.arithmetic = fmt.Sprintf("50%% of %s = %s", memsize.FormatSize(exhausted.limit), memsize.FormatSize(targetSize))
	goal := "Give the cache half of the limit."
	if rounded := flag.RoundDown(targetSize); rounded < targetSize {
		targetSize = rounded
		goal = "Give the cache at most half of the limit."
		why.arithmetic += fmt.Sprintf(", which the program would round up; the next lower size is %s", memsize.FormatSize(targetSize))
	}
	why.fixes = memsize.Choice{Edit: setting.Set(exhausted.Profile, setting.SizeOption(flag.Setting, targetSize)), Goal: goal,
		PreferEdit: exhausted.BehaviorAtCap(flag.Setting).KeepsServing(), Need: needForCache(flag.Bytes), Condition: "To keep its size"}.Fixes(exhausted.Profile)
	return why, true
}

// raiseLimitForMinimumCacheFixes returns the fix for a cache whose smallest size exceeds half of the limit. It raises the limit, and also
// shrinks the cache if that would exceed half of the new limit.
func raiseLimitForMinimumCacheFixes(exhausted exhaustedLimit, flag profile.Flag) []check.Remedy {
	minimum := uint64(flag.Minimum)
	raised := max(memsize.RoundUp(2*minimum), memsize.NextLimitOnNode(exhausted.Pod, exhausted.limit))
	if flag.Bytes <= raised/2 {
		return exhausted.raiseLimitFixes(memsize.Need{Limit: raised, Why: fmt.Sprintf("the cache cannot be smaller than %s.", memsize.FormatSize(minimum))})
	}
	goal := "Raise limits.memory, and give the cache half of it."
	return []check.Remedy{memsize.SettingFix(exhausted.Profile, setting.Set(exhausted.Profile, setting.SizeOption(flag.Setting, raised/2)), goal, raised)}
}

// unboundedCacheCause finds a Redis without maxmemory, which is the default. Redis overwrites its command line, so a value in the image is
// never visible.
func unboundedCacheCause(exhausted exhaustedLimit) (cause, bool) {
	flag, presence := exhausted.Flag(program.CacheMax)
	isSet := presence == profile.Set
	targetSize := memsize.RoundDown(exhausted.limit / 2)
	// maxmemory does not apply while a saved data set is loaded.
	loading := exhausted.mayHaveBeenStarting() && slices.ContainsFunc(exhausted.Pod.Object.Spec.Volumes, func(v corev1.Volume) bool {
		survivesRestart := v.EmptyDir != nil || v.Ephemeral != nil
		return survivesRestart || v.PersistentVolumeClaim != nil || v.HostPath != nil
	})
	if exhausted.Runtime.Name != program.Redis || targetSize == 0 {
		return cause{}, false
	}
	capped := isSet && flag.Bytes > 0
	stable := !exhausted.killed && !exhausted.trend.Growing() && exhausted.trend.Now <= exhausted.limit/100*97
	if capped || loading || stable {
		return cause{}, false
	}
	why := cause{reason: reasonUnboundedCache, shortFix: "set maxmemory", confidence: report.Likely, because: exhausted.Because,
		text:       "Most likely Redis has no maxmemory below the limit, so its data fills any limit",
		arithmetic: fmt.Sprintf("50%% of %s = %s; the rest is for %s", memsize.FormatSize(exhausted.limit), memsize.FormatSize(targetSize), exhausted.Runtime.OffHeap)}
	why.fixes = redisMaxMemoryFixes(exhausted, targetSize)
	return why, true
}

// redisMaxMemoryFixes returns the fixes that set maxmemory to targetSize, with an eviction policy if there is none, or raise the limit.
func redisMaxMemoryFixes(exhausted exhaustedLimit, targetSize uint64) []check.Remedy {
	size, _ := exhausted.Runtime.Setting(program.CacheMax)
	policy, _ := exhausted.Runtime.Setting(program.EvictionPolicy)
	options := []setting.Option{setting.SizeOption(size, targetSize)}
	hasPolicy := exhausted.EffectiveValue(policy).Flag != nil
	if !hasPolicy {
		options = append(options, setting.Option{Setting: policy, Value: "allkeys-lru"})
	}
	// Keep an eviction policy that the user set. With noeviction, the cap would make Redis reject writes.
	evicts := !hasPolicy || exhausted.BehaviorAtCap(size).KeepsServing()
	deletesData := !hasPolicy && isPersistent(exhausted.Pod.Object)
	fixes := memsize.Choice{Edit: setting.Set(exhausted.Profile, options...), Goal: "Cap the data set at half of the memory limit.", PreferEdit: evicts && !deletesData, Need: &memsize.Need{},
		Condition: "If Redis must keep all keys"}.Fixes(exhausted.Profile)
	for i := range fixes {
		if hasPolicy || len(fixes[i].Settings) == 0 {
			continue
		}
		if deletesData {
			fixes[i].Harm = report.HarmDeletesData
		}
		fixes[i].Warn(report.CautionDataLoss, "allkeys-lru deletes keys, so use it only if Redis is a cache.")
	}
	return fixes
}

// isPersistent reports whether a pod of Redis keeps its keys: it has a claim or another volume with data, or writes an append-only file.
func isPersistent(pod *corev1.Pod) bool {
	hasClaim := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
	appends := slices.ContainsFunc(pod.Spec.Containers, func(container corev1.Container) bool {
		return strings.Contains(strings.Join(slices.Concat(container.Command, container.Args), " "), "--appendonly yes")
	})
	holdsData := func(v corev1.Volume) bool { return drains.ContentsOf(pod, &v) == drains.DataFiles }
	return hasClaim || appends || slices.ContainsFunc(pod.Spec.Volumes, holdsData)
}
