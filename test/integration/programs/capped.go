package main

// capped are 10 incidents with a setting that allows more than the memory limit. The first five need what it allows, so a lower value
// harms them. Their truths were written before the plugin saw them.
var capped = []incident{
	{
		name: "tiles", memory: "160Mi", program: "exec node", flags: []string{"--max-old-space-size=320"}, args: "render.js 170",
		cause: pool, cheapest: "230Mi",
		truth: "Node.js has a heap of 320 MiB in its entrypoint, and keeps 170 MiB from its start. Cure: a limit of about 230Mi; no lower heap works.",
	},
	{
		name: "routes", memory: "192Mi", entrypoint: java("cache 180 0 0"), env: map[string]string{"JAVA_TOOL_OPTIONS": "-Xmx320m"},
		cause: pool, cheapest: "300Mi",
		truth: "A JVM has -Xmx320m in JAVA_TOOL_OPTIONS, and keeps 180 MiB. Cure: a limit of about 300Mi; no heap that fits 192Mi works.",
	},
	{
		name: "glossary", memory: "192Mi",
		program: `exec java "$@"`, podArgs: []string{"-XX:TieredStopAtLevel=1", "-Xms288m", "-Xmx288m", "Service", "cache", "180", "0", "0"},
		cause: pool, cheapest: "300Mi",
		truth: "A JVM has -Xms288m -Xmx288m in its args, and keeps 180 MiB, although its heap is sized in advance. Cure: a limit of about 300Mi.",
	},
	{
		name: "forecast", memory: "128Mi", entrypoint: goServer("cache 150"), env: map[string]string{"GOMEMLIMIT": "220MiB"},
		cause: pool, cheapest: "240Mi",
		truth: "A Go server has GOMEMLIMIT=220MiB, and 150 MiB live. Cure: a limit of about 240Mi; no GOMEMLIMIT makes it fit 128Mi.",
	},
	{
		name: "tariffs", memory: "256Mi", entrypoint: java("cache 170 64 0"), env: map[string]string{"JAVA_TOOL_OPTIONS": "-XX:MaxRAMPercentage=90"},
		cause: pool, cheapest: "340Mi",
		truth: "MaxRAMPercentage=90 leaves 26 MiB for about 100 MiB outside the heap, and 170 MiB are live. Cure: about 340Mi; no lower percentage works.",
	},
	{
		name: "vouchers", memory: "192Mi", entrypoint: java("cache 40 0 200", "-Xms384m", "-Xmx384m", "-XX:+AlwaysPreTouch"),
		cause: pool, settings: []string{"-Xmx"}, cheapest: "192Mi",
		truth: "A JVM touches a heap of 384m at its start, by flags in its entrypoint; 40 MiB are live. Cure: both flags at about 112m, or about 440Mi.",
	},
	{
		name: "reviews", memory: "288Mi", entrypoint: java("cache 50 64 1500"),
		env:   map[string]string{"JDK_JAVA_OPTIONS": "-XX:InitialRAMPercentage=92 -XX:MaxRAMPercentage=92"},
		cause: pool, settings: []string{"MaxRAMPercentage", "-Xmx"}, cheapest: "288Mi",
		truth: "A JVM starts with 92% of its limit as heap, and has about 100 MiB outside it; 50 MiB are live. Cure: 60% at the same limit.",
	},
	{
		name: "beacons", memory: "128Mi", entrypoint: goServer("cache 40"), env: map[string]string{"GOGC": "400"},
		cause: pool, settings: []string{"GOMEMLIMIT", "GOGC"}, cheapest: "128Mi",
		truth: "A Go server has 40 MiB live, and GOGC=400 lets its heap reach five times that. Cure: GOMEMLIMIT=100MiB, or about 230Mi.",
	},
	{
		name: "badges", kind: statefulSet, memory: "80Mi", listens: true, client: "exec python3 -S holdout.py memcached 240",
		program: `exec memcached "$@"`, podArgs: []string{"-u", "nobody", "-t", "1", "--memory-limit=128"},
		cause: pool, settings: []string{"--memory-limit", "-m"}, cheapest: "80Mi",
		truth: "memcached has --memory-limit=128 in its args, and a client fills it. It evicts at any size. Cure: 48, or about 150Mi.",
	},
	{
		name: "surveys", memory: "160Mi", listens: true, judge: allWorkersSteady, env: map[string]string{"GUNICORN_CMD_ARGS": "--workers=7"},
		program: "exec gunicorn --timeout 600", args: "web:app",
		cause: workers, settings: []string{"--workers"}, cheapest: "160Mi",
		truth: "GUNICORN_CMD_ARGS starts 7 idle workers of about 35 MiB. Cure: 3 workers, or about 290Mi.",
	},
}
