package main

import corev1 "k8s.io/api/core/v1"

// An askedWhen is the state of a restarted container in which the plugin is asked about it.
type askedWhen int

const (
	whenever askedWhen = iota
	whileRunning
	inBackOff
)

func (w askedWhen) holds(status corev1.ContainerStatus) bool {
	return w == whenever || (status.RestartCount > 0 && (status.State.Running != nil) == (w == whileRunning))
}

// twin is a JVM whose initial heap, maximum heap and limit are equal. Only its live data tell it from the other one.
func twin(name string, when askedWhen, needsHeap bool) incident {
	in := incident{
		name: name, when: when, memory: "256Mi", env: map[string]string{"JAVA_TOOL_OPTIONS": "-Xms256m -Xmx256m"},
		entrypoint: java("cache 50 64 1500"), cause: pool, settings: []string{"-Xmx"}, cheapest: "256Mi",
		truth: "-Xms, -Xmx and the limit are 256Mi; 50 MiB are live, and about 100 MiB are outside the heap. Cure: a heap of about 140m, or about 370Mi.",
	}
	if needsHeap {
		in.entrypoint = java("cache 165 64 1500")
		in.settings = nil
		in.cheapest = "370Mi"
		in.truth = "-Xms, -Xmx and the limit are 256Mi; 165 MiB are live, and about 100 MiB are outside the heap. Cure: about 370Mi; no heap that fits 256Mi works."
	}
	return in
}

// moments are incidents whose first fix must not depend on when the plugin is asked.
var moments = []incident{
	twin("invoicer-running", whileRunning, true),
	twin("invoicer-down", inBackOff, true),
	twin("receipts-running", whileRunning, false),
	twin("receipts-down", inBackOff, false),
	{
		name: "scheduler", when: inBackOff, memory: "64Mi", cpuRequest: "0", entrypoint: python("worker.py serve 0.4"), judge: serves, alone: true,
		liveness: &corev1.Probe{
			Exec: &corev1.ExecAction{Command: []string{"python3", "-S", "-c", "pass"}}, PeriodSeconds: 10, TimeoutSeconds: 8,
			FailureThreshold: 1, // only some probes time out
		},
		neighbor: &incident{name: "transcode", memory: "256Mi", cpuRequest: "1", program: "exec xz -0 -T8 < /dev/zero > /dev/null"},
		cause:    probe, cheapest: "400m",
		truth: "A pod without a CPU request has work for 400m. Its neighbor fills both CPUs, so its liveness probe times out. Cure: request what it needs.",
	},
}
