package main

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// fresh are 15 incidents that were written, with their truths, before the plugin saw them. Those that take longest come first.
var fresh = []incident{
	{
		name: "notifier", memory: "96Mi", program: "exec php -n", args: "console.php work 56",
		liveness: execProbe(20, "php", "-n", "console.php", "status", "56"),
		cause:    secondCopy, cheapest: "96Mi",
		truth: "A PHP worker is flat at 60 MiB, and its exec liveness probe loads the application again. Cure: a cheap probe, or about 125Mi.",
	},
	{
		name: "lookup", memory: "24Mi", volume: onDisk, judge: cached,
		program: "dd if=/dev/zero of=/scratch/index bs=1M count=48 oflag=direct status=none; exec tclsh lookup.tcl /scratch/index",
		cause:   pageCache, cheapest: "56Mi",
		truth: "Tcl reads random records of a file of 48 MiB, without mapping it, and more than half come from the disk. Cure: about 56Mi.",
	},
	{
		name: "tally", memory: "32Mi",
		program: `exec gawk -l time 'BEGIN { row = sprintf("%65536s", ""); while (1) { seen[++n] = n row; sleep(0.1) } }'`,
		cause:   growth, unbounded: true,
		truth: "gawk keeps every row that it has seen, 0.6 MiB a second. No limit cures it.",
	},
	{
		name: "webcache", memory: "64Mi", listens: true, client: clients + "browse 110",
		entrypoint: configured("NAME VALUE", "exec squid -N -f /tmp/conf", "cache_mem 96 MB", "http_port 127.0.0.1:3128", "http_access allow all",
			"access_log none", "cache_log /dev/null", "pid_filename none", "pinger_enable off", "max_filedescriptors 1024", "visible_hostname webcache",
			"dns_nameservers 127.0.0.1"),
		cause: pool, settings: []string{"cache_mem"}, cheapest: "64Mi",
		truth: "Squid may cache 96 MiB in memory, and a client fills it. Cure: cache_mem 32 MB, or about 125Mi.",
	},
	{
		name: "basket", kind: statefulSet, memory: "96Mi", listens: true, client: redisClient + "fill 720 0.05",
		program: `exec valkey-server --save "" --hz 1 --dir /tmp`, flags: []string{"--maxmemory 160mb", "--maxmemory-policy allkeys-lru"},
		cause: pool, settings: []string{"maxmemory"}, cheapest: "96Mi",
		truth: "Valkey evicts keys only at a maxmemory of 160 MiB, and a client fills it. Cure: maxmemory 64mb, or about 175Mi.",
	},
	{
		name: "relay", memory: "48Mi", listens: true, client: clients + "subscribe 300", reportsItself: true, entrypoint: perl("publish 300"),
		cause: sockets, cheapest: "100Mi",
		truth: "Perl has 7 MiB, and 256 KiB waits in the send buffer of each of 300 slow subscribers. Cure: about 100Mi.",
	},
	{
		name: "dedupe", memory: "16Mi", volume: inMemory, program: "exec lua5.4 markers.lua 16000",
		cause: inodes, cheapest: "16Mi",
		truth: "Lua leaves 16,000 empty files in a memory emptyDir, whose inodes and dentries take 20 MiB of slab. Cure: the volume on disk, or about 26Mi.",
	},
	{
		name: "models", memory: "96Mi", volume: inMemory,
		program: "truncate -s 120M /tmp/weights; tar -b 2048 -C /tmp -c weights | tar -b 2048 -C /scratch -x && echo steady && exec sleep infinity",
		cause:   tmpfs, cheapest: "96Mi",
		truth: "tar unpacks 120 MiB into a memory emptyDir, once. Cure: the volume on disk, or about 130Mi.",
	},
	{
		name: "ingress", memory: "80Mi",
		entrypoint: configured("NAME VALUE;", steadyLater+"exec nginx -c /tmp/conf", "daemon off;", "worker_processes auto;", "events {", "worker_connections 120000;", "}"),
		cause:      workers, settings: []string{"worker_processes", "worker_connections"}, cheapest: "80Mi", tooLow: "32Mi",
		truth: "nginx starts a worker for each of the node's 2 CPUs, and each allocates 50 MiB for its connections. Cure: one worker, or about 110Mi.",
	},
	{
		name: "forms", memory: "128Mi", judge: allWorkersSteady,
		entrypoint: configured("NAME = VALUE", "exec uwsgi --ini /tmp/conf", "[uwsgi]", "plugin = python3", "socket = /tmp/socket", "module = web:app",
			"master = true", "lazy-apps = true", "no-site = true", "pythonpath = /app", "processes = 6"),
		cause: workers, settings: []string{"processes"}, cheapest: "128Mi",
		truth: "uWSGI has processes = 6 in its file, and each loads 33 MiB. Cure: 3 processes, or about 210Mi.",
	},
	{
		name: "compile", kind: job, memory: "96Mi", program: "exec make -f build.mk", flags: []string{"--jobs=8"},
		cause: workers, settings: []string{"--jobs", "make -j"}, cheapest: "96Mi",
		truth: "make runs 8 jobs of 25 MiB at once. Cure: --jobs=3, or about 205Mi.",
	},
	{
		name: "stream", memory: "64Mi",
		program: steadyLater + "exec mbuffer -q -R 1M -s 1M -i /dev/zero -o /dev/null -f", flags: []string{"-m 5%"},
		cause: sizedByNode, settings: []string{"mbuffer -m"}, cheapest: "64Mi",
		truth: "mbuffer takes 5% of the node's memory, 245 MiB, and fills it at once because its output is slow. Cure: -m 32M, or about 255Mi on this node.",
	},
	{
		name: "flatten", kind: job, memory: "64Mi",
		program: `exec jq -nr '("r" * 4096) as $row | [range(120) | $row * 256] | if length > 0 then "steady" else empty end'`,
		cause:   demand, cheapest: "130Mi",
		truth: "jq holds a document of 120 MiB. Cure: a new Job with about 130Mi.",
	},
	{
		name: "broker", memory: "64Mi", listens: true, program: "exec mosquitto",
		liveness: &corev1.Probe{
			TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(1883)}, InitialDelaySeconds: 10, TimeoutSeconds: 5,
		},
		cause: probe,
		truth: "Mosquitto without a listener binds to loopback, so its TCP liveness probe is refused. Memory and CPU are fine, and no resource cures it.",
	},
	{
		name: "resize", memory: "32Mi", cpu: "50m", entrypoint: perl("serve 0.15"), judge: serves,
		cause: throttled, cheapest: "150m",
		truth: "Perl has work for 150m under a limit of 50m. Cure: a limit of about 200m, or none.",
	},
}
