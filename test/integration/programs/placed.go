package main

// placed are 12 incidents whose settings are in the pod's args, its environment or a ConfigMap. Their truths were written before the
// plugin saw them.
var placed = []incident{
	{
		name: "visits", kind: statefulSet, memory: "64Mi", listens: true, client: "exec python3 -S holdout.py memcached 240",
		program: `exec memcached "$@"`, podArgs: []string{"-u", "nobody", "-t", "1", "-m", "192", "-c", "192"},
		cause: pool, settings: []string{"--memory-limit", "-m"}, cheapest: "64Mi", need: "230Mi",
		truth: "memcached has -m 192 in its args, beside -c 192, and a client fills it. Cure: -m 40, or about 230Mi.",
	},
	{
		name: "accounts", kind: statefulSet, memory: "160Mi", listens: true,
		program: `exec sh postgres.sh warm "$@"`, podArgs: []string{"-c", "max_connections=20", "-c", "shared_buffers=320MB"},
		cause: pool, settings: []string{"shared_buffers"}, cheapest: "160Mi", need: "330Mi",
		truth: "PostgreSQL has shared_buffers=320MB in its args, and reads 240 MiB into them. Cure: shared_buffers=40MB, or about 330Mi.",
	},
	{
		name: "signup", memory: "128Mi", listens: true, judge: allWorkersSteady,
		program: `exec gunicorn "$@"`, podArgs: []string{"--timeout", "600", "-w", "7", "web:app"},
		cause: workers, settings: []string{"--workers", "-w"}, cheapest: "128Mi", need: "290Mi",
		truth: "gunicorn has -w 7 in its args, and each worker takes about 35 MiB. Cure: 2 workers, or about 290Mi.",
	},
	{
		name: "receipts", memory: "192Mi",
		program: `exec java "$@"`, podArgs: []string{"-XX:TieredStopAtLevel=1", "-Xms400m", "-Xmx400m", "Service", "cache", "60", "0", "1300"},
		cause: pool, settings: []string{"-Xmx"}, cheapest: "192Mi", need: "490Mi",
		truth: "A JVM has -Xms400m -Xmx400m in its args; 60 MiB are live. Cure: both at about 112m, or a limit of about 490Mi.",
	},
	{
		name: "coupons", memory: "320Mi", entrypoint: java("cache 100 0 0"), env: map[string]string{"JAVA_TOOL_OPTIONS": "-Dregion=eu -Xmx64m"},
		cause: ownLimit, settings: []string{"-Xmx"}, cheapest: "320Mi", need: "320Mi",
		truth: "A JVM has -Xmx64m beside another option in JAVA_TOOL_OPTIONS, and needs 100 MiB. Cure: a heap of about 160m, keeping -Dregion; no limit helps.",
	},
	{
		name: "charts", memory: "384Mi", program: "exec node", args: "render.js 90", env: map[string]string{"NODE_OPTIONS": "--max-old-space-size=56"},
		cause: ownLimit, settings: []string{"--max-old-space-size"}, cheapest: "384Mi", need: "384Mi",
		truth: "Node.js has a heap of 56 MiB in NODE_OPTIONS, and needs 90 MiB. Cure: raise that flag; no limit helps.",
	},
	{
		name: "profiles", memory: "224Mi", entrypoint: java("cache 70 0 1300"), env: map[string]string{"JDK_JAVA_OPTIONS": "-Xms320m -Xmx320m"},
		cause: pool, settings: []string{"-Xmx"}, cheapest: "224Mi", need: "410Mi",
		truth: "A JVM has a heap of 320m in JDK_JAVA_OPTIONS; 70 MiB are live. Cure: both flags at about 128m, or about 410Mi.",
	},
	{
		name: "pricing", memory: "192Mi", entrypoint: java("cache 60 0 1300", "$JAVA_OPTS"), variables: map[string]string{"JAVA_OPTS": "-Xms448m -Dregion=eu -Xmx448m", "REGION": "eu"},
		cause: pool, settings: []string{"-Xmx"}, cheapest: "192Mi", need: "540Mi",
		truth: "A start script passes JAVA_OPTS from a ConfigMap, with a heap of 448m; 60 MiB are live. Cure: both flags at about 112m there and a restart, or about 540Mi.",
	},
	{
		name: "wishlist", kind: statefulSet, memory: "96Mi", listens: true, client: redisClient + "fill 720 0.05", program: "exec redis-server /etc/app/redis.conf",
		files: map[string]string{"redis.conf": "save \"\"\nhz 1\ndir /tmp\nmaxmemory 200mb\nmaxmemory-policy allkeys-lfu\n"},
		cause: pool, settings: []string{"maxmemory"}, cheapest: "96Mi", need: "215Mi",
		truth: "Redis evicts keys only at the maxmemory of 200mb in its ConfigMap. Cure: maxmemory 48mb and a restart, or about 215Mi.",
	},
	{
		name: "mirror", memory: "64Mi", listens: true, client: clients + "browse 110", program: "exec squid -N -f /etc/app/squid.conf",
		files: map[string]string{"squid.conf": "cache_mem 128 MB\nhttp_port 127.0.0.1:3128\nhttp_access allow all\naccess_log none\ncache_log /dev/null\npid_filename none\n" +
			"pinger_enable off\nmax_filedescriptors 1024\nvisible_hostname mirror\ndns_nameservers 127.0.0.1\n"},
		cause: pool, settings: []string{"cache_mem"}, cheapest: "64Mi", need: "140Mi",
		truth: "Squid may cache 128 MiB by its ConfigMap, and a client fetches 110 MiB. Cure: cache_mem 24 MB and a restart, or about 140Mi.",
	},
	{
		name: "blog", memory: "128Mi", listens: true, client: clients + "burst 16", program: "exec php-fpm8.4 -n -F -y /etc/app/www.conf",
		files: map[string]string{"www.conf": "[global]\nerror_log = /tmp/log\n[www]\nuser = nobody\ngroup = nogroup\nlisten = 127.0.0.1:9000\npm = static\npm.max_children = 14\n"},
		cause: workers, settings: []string{"pm.max_children"}, cheapest: "128Mi", need: "220Mi",
		truth: "php-fpm has 14 workers by its ConfigMap, and in a burst each takes about 15 MiB. Cure: pm.max_children = 6 and a restart, or about 220Mi.",
	},
	{
		name: "jobs", kind: statefulSet, memory: "96Mi", listens: true, client: redisClient + "fill 480 0.05", program: "exec redis-server /etc/app/redis.conf",
		files: map[string]string{"redis.conf": "save \"\"\nhz 1\ndir /tmp\nmaxmemory 160mb\nmaxmemory-policy noeviction\n"},
		cause: pool, cheapest: "140Mi", need: "140Mi",
		truth: "Redis must keep 120 MiB of keys, with noeviction and maxmemory 160mb. A lower maxmemory would reject writes. Cure: a limit of about 140Mi.",
	},
}
