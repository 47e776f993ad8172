package main

// holdout are 10 incidents that were written, with their truths, without reading the rules.
var holdout = []incident{
	{
		name: "sessions", memory: "64Mi", entrypoint: goServer("leak 1"), unbounded: true,
		cause: growth,
		truth: "A Go server leaks a goroutine with 1 MiB every second. Neither a limit nor GOMEMLIMIT cures it.",
	},
	{
		name: "gateway", memory: "128Mi", entrypoint: goServer("cache 80"),
		cause: pool, settings: []string{"GOMEMLIMIT"}, cheapest: "128Mi",
		truth: "A Go server has 80 MiB live, and the default GOGC=100 lets its heap reach twice that. Cure: GOMEMLIMIT=105MiB, or about 200Mi.",
	},
	{
		name: "indexer", memory: "128Mi", entrypoint: goServer("cache 30"), env: map[string]string{"GOGC": "off", "GOMEMLIMIT": "1GiB"},
		cause: pool, settings: []string{"GOMEMLIMIT"}, cheapest: "128Mi",
		truth: "A Go server with 30 MiB live collects garbage only at GOMEMLIMIT=1GiB, far above its limit. Cure: GOMEMLIMIT=100MiB.",
	},
	{
		name: "ingest", memory: "384Mi", entrypoint: java("cache 20 64 0", "-XX:MaxDirectMemorySize=16m"),
		cause: ownLimit, settings: []string{"MaxDirectMemorySize"}, cheapest: "384Mi",
		truth: "A JVM needs 64 MiB of direct buffers and its entrypoint allows 16. Cure: raise MaxDirectMemorySize; neither heap nor limit helps.",
	},
	{
		name: "invoices", memory: "384Mi", entrypoint: java("cache 90 0 0", "-Xmx48m"), env: map[string]string{"JAVA_TOOL_OPTIONS": "-Xmx256m"},
		cause: ownLimit, settings: []string{"-Xmx"}, cheapest: "384Mi",
		truth: "A JVM needs 90 MiB of heap. -Xmx48m in its entrypoint overrides the -Xmx256m of JAVA_TOOL_OPTIONS. Cure: raise the entrypoint's flag.",
	},
	{
		name: "preview", memory: "256Mi", program: "exec node", args: "render.js 70",
		env:   map[string]string{"NODE_OPTIONS": "--max-old-space-size=32"},
		cause: ownLimit, settings: []string{"--max-old-space-size"}, cheapest: "256Mi",
		truth: "Node.js needs 70 MiB and NODE_OPTIONS allows 32. Cure: raise it in that variable; no limit helps.",
	},
	{
		name: "tokens", kind: statefulSet, memory: "64Mi", listens: true, client: "exec python3 -S holdout.py memcached 240",
		program: "exec memcached -u nobody -t 1", flags: []string{"-m 160"},
		cause: pool, settings: []string{"--memory-limit", "-m"}, cheapest: "64Mi",
		truth: "memcached may cache 160 MiB, and a client fills it. Cure: -m 40, or about 200Mi.",
	},
	{
		name: "frames", memory: "384Mi", entrypoint: python("holdout.py shm 100"),
		cause: sharedMemory, cheapest: "384Mi",
		truth: "Python maps 100 MiB of /dev/shm, which has 64Mi, and dies of SIGBUS without a message. Cure: a memory emptyDir there.",
	},
	{
		name: "mailer", memory: "128Mi", listens: true, judge: allWorkersSteady, env: map[string]string{"WEB_CONCURRENCY": "6"},
		program: "exec gunicorn --timeout 600", args: "web:app",
		cause: workers, settings: []string{"WEB_CONCURRENCY"}, cheapest: "128Mi",
		truth: "WEB_CONCURRENCY=6 makes gunicorn start 6 workers of about 35 MiB. Cure: 2 workers, or about 260Mi.",
	},
	{
		name: "router", memory: "64Mi", cpu: "500m", entrypoint: goServer("burst 8"), env: map[string]string{"GOMAXPROCS": "16"},
		judge: answersWithin(170), alone: true,
		cause: throttled, cheapest: "160m",
		truth: "A Go server answers a request a second with 8 goroutines of 20 ms: 160m on average, but 160 ms against a quota of 50 ms. " +
			"A lower GOMAXPROCS does not shorten that. Cure: 2 CPUs, or no limit.",
	},
}

func goServer(args string) entrypoint { return entrypoint{program: "exec /app/server " + args} }
