package main

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// java runs Service.java. The optimizing compiler would only cost emulation time.
func java(args string, flags ...string) entrypoint {
	return entrypoint{program: "exec java -XX:TieredStopAtLevel=1", flags: flags, args: "Service " + args}
}

func python(args string) entrypoint { return entrypoint{program: "exec python3 -S " + args} }

func perl(args string) entrypoint { return entrypoint{program: "exec perl tools.pl " + args} }

func redis(flags ...string) entrypoint {
	return entrypoint{program: `exec redis-server --save "" --hz 1 --dir /tmp`, flags: flags}
}

func postgres(load string, flags ...string) entrypoint {
	return entrypoint{program: "exec sh postgres.sh " + load, flags: flags}
}

const (
	// steadyLater reports for a program that cannot: the subshell ends with the container.
	steadyLater = "(sleep 40; echo steady) & "
	redisClient = "exec python3 -S redis_client.py "
	clients     = "exec python3 -S clients.py "
)

// known are the 18 incidents that the rules were written for. Those that take longest come first.
var known = []incident{
	{
		name: "feed", memory: "96Mi", entrypoint: python("worker.py leak 0.5"), unbounded: true,
		cause: growth,
		truth: "Python leaks 0.5 MiB a second and is killed every three minutes. No limit cures it.",
	},
	{
		name: "carts", kind: statefulSet, memory: "64Mi", entrypoint: redis(), client: redisClient + "fill 384 0.25", listens: true, unbounded: true,
		cause: growth, settings: []string{"maxmemory"}, cheapest: "64Mi",
		truth: "Redis is a cache without maxmemory and grows by 1 MiB a second. Cure: maxmemory with an eviction policy; no limit cures it.",
	},
	{
		name: "orders", memory: "192Mi", entrypoint: java("cache 60 0 1300", "-Xms512m", "-Xmx512m"),
		cause: pool, settings: []string{"-Xmx"}, cheapest: "192Mi",
		truth: "A JVM has -Xms512m -Xmx512m in its entrypoint; 60 MiB are live. Cure: a heap of about 120 MiB, or a limit of about 600Mi.",
	},
	{
		name: "billing", memory: "512Mi", entrypoint: java("cache 180 0 0"),
		cause: ownLimit, settings: []string{"MaxRAMPercentage", "-Xmx"}, cheapest: "512Mi",
		truth: "A JVM with the default heap, 25% of the limit, needs 180 MiB and exits with OutOfMemoryError. Cure: MaxRAMPercentage=70.",
	},
	{
		name: "search", memory: "256Mi", entrypoint: java("cache 80 48 1500"),
		env:   map[string]string{"JAVA_TOOL_OPTIONS": "-XX:InitialRAMPercentage=95 -XX:MaxRAMPercentage=95"},
		cause: pool, settings: []string{"MaxRAMPercentage"}, cheapest: "256Mi",
		truth: "MaxRAMPercentage=95 leaves 13 MiB for about 80 MiB outside the heap; 80 MiB are live. Cure: 60% at the same limit.",
	},
	{
		name: "render", memory: "512Mi", program: "exec node", flags: []string{"--max-old-space-size=48"}, args: "render.js 90",
		cause: ownLimit, settings: []string{"--max-old-space-size"}, cheapest: "512Mi", tooLow: "64Mi",
		truth: "Node.js has --max-old-space-size=48 in its entrypoint and needs 90 MiB. Cure: raise that flag; no limit helps.",
	},
	{
		name: "portal", memory: "128Mi", listens: true, judge: allWorkersSteady,
		program: "exec gunicorn --timeout 600", flags: []string{"--workers $((2 * $(getconf _NPROCESSORS_ONLN) + 1))"}, args: "web:app",
		cause: workers, settings: []string{"--workers"}, cheapest: "128Mi", tooLow: "32Mi",
		truth: "gunicorn starts 2 x node CPUs + 1 = 5 workers of about 35 MiB. Cure: 2 workers, or about 220Mi on this node.",
	},
	{
		name: "stock", kind: statefulSet, memory: "128Mi", entrypoint: redis("--rdb-key-save-delay 900000"), client: redisClient + "snapshot 340", listens: true,
		cause: fork, cheapest: "200Mi",
		truth: "Redis holds 85 MiB, and every key is rewritten during a BGSAVE, so copy-on-write doubles it. Cure: about 200Mi.",
	},
	{
		name: "ledger", kind: statefulSet, memory: "128Mi", entrypoint: postgres("warm", "-c shared_buffers=256MB"), listens: true,
		cause: pool, settings: []string{"shared_buffers"}, cheapest: "128Mi",
		truth: "PostgreSQL has shared_buffers=256MB, an anonymous shared mapping. Cure: shared_buffers=32MB, or about 330Mi.",
	},
	{
		name: "reports", kind: statefulSet, memory: "768Mi", listens: true,
		entrypoint: postgres("join", "-c shared_buffers=32MB", "-c work_mem=512MB", "-c min_parallel_table_scan_size=0", "-c enable_mergejoin=off",
			"-c max_parallel_workers_per_gather=1"),
		cause: sharedMemory, cheapest: "768Mi",
		truth: "A parallel hash join needs about 100 MiB of /dev/shm, which has 64Mi. Queries fail and nothing restarts. Cure: a memory emptyDir there.",
	},
	{
		name: "thumbs", memory: "96Mi", volume: inMemory, unbounded: true,
		program: `n=0; while dd if=/dev/zero of=/scratch/$(date +%s).raw bs=1M count=6 status=none; do
			n=$((n + 1)); [ $n != 24 ] || echo steady; sleep 3; done`,
		cause: tmpfs, cheapest: "96Mi",
		truth: "A script leaves 2 MiB a second in a memory emptyDir, so restarts fail too. Cure: put the volume on disk; no limit cures it.",
	},
	{
		name: "ranker", memory: "64Mi", entrypoint: python("worker.py spike 315"),
		cause: demand, cheapest: "350Mi", tooLow: "128Mi",
		truth: "Python needs 320 MiB while it starts, five times its limit, and 25 MiB afterwards. Cure: about 350Mi.",
	},
	{
		name: "shard", kind: statefulSet, memory: "192Mi", entrypoint: python("worker.py spike 315"),
		readiness: &corev1.Probe{
			Exec: &corev1.ExecAction{Command: []string{"true"}}, InitialDelaySeconds: 40, PeriodSeconds: 30, TimeoutSeconds: 20,
		},
		cause: demand, cheapest: "350Mi",
		truth: "The program of ranker in a StatefulSet whose pod is never Ready, so a new template does not replace it. Cure: about 350Mi, and delete the pod.",
	},
	{
		name: "export", kind: job, memory: "100Mi", entrypoint: python("worker.py batch 150"),
		cause: demand, cheapest: "180Mi",
		truth: "A Job needs 155 MiB; both tries are killed. Cure: a new Job with about 180Mi.",
	},
	{
		name: "encode", memory: "64Mi", cpu: "50m", entrypoint: python("worker.py serve 0.4"), judge: serves, alone: true,
		cause: throttled, cheapest: "400m",
		truth: "One thread has work for 400m. Cure: a limit of about 500m, or none.",
	},
	{
		name: "quotes", memory: "256Mi", cpu: "400m", entrypoint: java("burst 4 60"), judge: answersWithin(250), alone: true,
		cause: throttled, cheapest: "110m",
		truth: "A JVM answers a request every 2 s with 4 threads of 60 ms: 110m on average, but 240 ms against a quota of 40 ms. Cure: 2 CPUs, or no limit.",
	},
	{
		name: "account", memory: "256Mi", cpu: "150m", entrypoint: java("boot 15000"), listens: true, alone: true,
		liveness: &corev1.Probe{
			TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(8080)}, InitialDelaySeconds: 30, TimeoutSeconds: 5,
		},
		cause: probe, cheapest: "50m",
		truth: "A JVM needs about 20 CPU seconds to start, 130 s at its limit; its liveness probe ends it after 50 s. Cure: a startup probe, or 600m and more.",
	},
	{
		name: "checkout", memory: "64Mi", cpuRequest: "10m", entrypoint: python("worker.py serve 0.4"), judge: serves, alone: true,
		neighbor: &incident{name: "batch", memory: "256Mi", cpuRequest: "1", program: "exec xz -0 -T8 < /dev/zero > /dev/null"},
		cause:    contention, cheapest: "400m",
		truth: "One thread has work for 400m and requests 10m; its neighbor requests 1 CPU and fills both. Cure: request what it needs, or limit the neighbor.",
	},
}

// healthy workloads must raise no warning.
var healthy = []incident{
	{
		name: "edge", healthy: true, memory: "64Mi", cpu: "500m", listens: true, judge: steadyFor(30 * time.Second),
		program: `echo steady; exec nginx -g "daemon off;"`,
		truth:   "nginx is idle.",
	},
	{
		name: "prices", healthy: true, kind: statefulSet, memory: "128Mi", listens: true,
		entrypoint: redis("--maxmemory 96mb", "--maxmemory-policy allkeys-lru"), client: redisClient + "fill 600 0",
		truth: "Redis is full at maxmemory and evicts keys, so it cannot grow.",
	},
	{
		name: "archive", healthy: true, memory: "96Mi", volume: onDisk,
		program: `dd if=/dev/zero of=/scratch/segments bs=1M count=160 oflag=direct
			dd if=/scratch/segments of=/dev/null bs=1M; echo steady; while sleep 30; do dd if=/scratch/segments of=/dev/null bs=1M; done`,
		truth: "It reads a file of 160 MiB twice a minute; clean page cache fills the limit.",
	},
	{
		name: "backup", healthy: true, memory: "96Mi", volume: onDisk, judge: steadyFor(30 * time.Second),
		program: `truncate -s 1T /scratch/log; echo steady
			while dd of=/dev/null bs=1M count=16 status=none; do sleep 2; done < /scratch/log`,
		truth: "It streams a huge file once at 8 MiB a second; clean page cache fills the limit.",
	},
	{
		name: "catalog", healthy: true, memory: "384Mi", entrypoint: java("cache 60 0 100", "-Xms320m", "-Xmx320m", "-XX:+AlwaysPreTouch"),
		truth: "A JVM with a fixed, pre-touched heap, of which 60 MiB are live, stays at about 90% of its limit.",
	},
}
