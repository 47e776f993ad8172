package kubeletconfig

import (
	"cmp"
	"slices"
	"strings"
)

// knownFields are the fields of KubeletConfiguration v1beta1 in kubelets 1.34 to 1.38. No field was removed before 1.34.
var knownFields = strings.Fields(`
	address allowedUnsafeSysctls authentication authorization cgroupDriver cgroupRoot cgroupsPerQOS clientCertificateKeyAlgorithm
	clusterDNS clusterDomain configMapAndSecretChangeDetectionStrategy containerLogMaxFiles containerLogMaxSize
	containerLogMaxWorkers containerLogMonitorInterval containerRuntimeEndpoint contentType cpuCFSQuota cpuCFSQuotaPeriod
	cpuManagerPolicy cpuManagerPolicyOptions cpuManagerReconcilePeriod crashLoopBackOff defaultPodSysctls enableContentionProfiling
	enableControllerAttachDetach enableDebugFlagsHandler enableDebuggingHandlers enableProfilingHandler enableServer
	enableSystemLogHandler enableSystemLogQuery enforceNodeAllocatable eventBurst eventRecordQPS evictionHard
	evictionMaxPodGracePeriod evictionMinimumReclaim evictionPressureTransitionPeriod evictionSoft evictionSoftGracePeriod
	failCgroupV failSwapOn featureGates fileCheckFrequency hairpinMode healthzBindAddress healthzPort httpCheckFrequency
	imageGCHighThresholdPercent imageGCLowThresholdPercent imageMaximumGCAge imageMinimumGCAge
	imagePullCredentialsVerificationPolicy imageServiceEndpoint iptablesDropBit iptablesMasqueradeBit kernelMemcgNotification
	kubeAPIBurst kubeAPIQPS kubeReserved kubeReservedCgroup kubeletCgroups localStorageCapacityIsolation logging
	makeIPTablesUtilChains maxOpenFiles maxParallelImagePulls maxPods memoryManagerPolicy memoryReservationPolicy memorySwap
	memoryThrottlingFactor mergeDefaultEvictionSettings nodeLeaseDurationSeconds nodeStatusMaxImages nodeStatusReportFrequency
	nodeStatusUpdateFrequency oomScoreAdj podCIDR podLogsDir podPidsLimit podsPerCore port preloadedImagesVerificationAllowlist
	protectKernelDefaults providerID qosReserved readOnlyPort registerNode registerWithTaints registryBurst registryPullQPS
	reservedMemory reservedSystemCPUs resolvConf rotateCertificates runOnce runtimeRequestTimeout seccompDefault serializeImagePulls
	serverCertificateKeyAlgorithm serverTLSBootstrap showHiddenMetricsForVersion shutdownGracePeriod
	shutdownGracePeriodByPodPriority shutdownGracePeriodCriticalPods singleProcessOOMKill staticPodPath staticPodURL
	staticPodURLHeader streamingConnectionIdleTimeout syncFrequency systemCgroups systemReserved systemReservedCgroup tlsCertFile
	tlsCipherSuites tlsCurvePreferences tlsMinVersion tlsPrivateKeyFile topologyManagerPolicy topologyManagerPolicyOptions
	topologyManagerScope tracing userNamespaces volumePluginDir volumeStatsAggPeriod
	apiVersion kind`)

// fieldOfFlag maps names that users derive from a kubelet flag to the real field, or to "" if there is none.
var fieldOfFlag = map[string]string{
	"reservedcpus":           "reservedSystemCPUs",
	"podmaxpids":             "podPidsLimit",
	"maxpid":                 "podPidsLimit",
	"nodelabels":             "",
	"imagegchighthreshold":   "imageGCHighThresholdPercent",
	"imagegclowthreshold":    "imageGCLowThresholdPercent",
	"eventqps":               "eventRecordQPS",
	"clusterdnsip":           "clusterDNS",
	"resolvconfpath":         "resolvConf",
	"podinfracontainerimage": "",
	"hostnameoverride":       "",
	"nodeip":                 "",
}

// Misnamed is a field that no kubelet has. The kubelet ignores it, and only logs a warning.
type Misnamed struct {
	Field string
	// Meant is the intended field, or "" if the setting exists only as a flag.
	Meant string
}

// Misnamed returns the unknown fields that resemble a flag or a real field.
func (c Config) Misnamed() []Misnamed {
	var out []Misnamed
	for _, name := range c.Ignored {
		if slices.Contains(knownFields, name) {
			continue
		}
		normalized := strings.ToLower(strings.ReplaceAll(name, "-", ""))
		if meant, ok := fieldOfFlag[normalized]; ok {
			out = append(out, Misnamed{name, meant})
			continue
		}
		resembles := func(s string) bool {
			return strings.EqualFold(s, normalized) || strings.EqualFold(s, normalized+"s") || strings.EqualFold(s+"s", normalized)
		}
		if i := slices.IndexFunc(knownFields, resembles); i >= 0 {
			out = append(out, Misnamed{name, knownFields[i]})
		}
	}
	slices.SortFunc(out, func(left, right Misnamed) int { return cmp.Compare(left.Field, right.Field) })
	return out
}
