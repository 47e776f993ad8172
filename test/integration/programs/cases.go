package main

import "time"

func mariadb(lines ...string) entrypoint {
	return entrypoint{program: "exec sh mariadb.sh", flags: quoted(lines), line: "NAME = VALUE"}
}

// cases repeat the incidents of recorded cases, whose numbers begin their truths. Cases 925 and 927 are missing: they need a nested
// virtual machine and a node of many CPUs.
var cases = []incident{
	{
		name: "storefront", memory: "128Mi", listens: true, client: clients + "burst 16",
		entrypoint: configured("NAME = VALUE", "exec php-fpm8.4 -n -F -y /tmp/conf", "[global]", "error_log = /tmp/log", "[www]", "user = nobody", "group = nogroup",
			"listen = 127.0.0.1:9000", "pm = static", "pm.max_children = 16"),
		cause: workers, settings: []string{"pm.max_children"}, cheapest: "128Mi",
		truth: "901: in a burst, all 16 workers of php-fpm take about 15 MiB. Cure: pm.max_children = 6, or about 245Mi.",
	},
	{
		name: "unpack", memory: "64Mi", init: true,
		program: unpackLargeWindow,
		cause:   demand, cheapest: "140Mi",
		truth: "906: an init container unpacks an archive with a window of 128 MiB. Cure: 140Mi for it.",
	},
	{
		name: "tasks", memory: "128Mi", program: "exec ruby --disable-gems tasks.rb work 72",
		liveness: execProbe(45, "ruby", "--disable-gems", "tasks.rb", "status", "72"),
		cause:    secondCopy, cheapest: "128Mi",
		truth: "908: a Ruby worker is flat at 80 MiB, and its exec liveness probe loads the application again. Cure: a cheap probe, or about 165Mi.",
	},
	{
		name: "crawler", memory: "48Mi", entrypoint: perl("leak 0.5"),
		cause: growth, unbounded: true,
		truth: "909: Perl leaks 0.5 MiB a second through circular references. No limit cures it.",
	},
	{
		name: "items", memory: "64Mi", volume: onDisk, entrypoint: python("mapped.py"), judge: cached,
		cause: pageCache, cheapest: "190Mi",
		truth: "911: requests read random rows of a mapped SQLite database of 160 MiB. Cure: 190Mi.",
	},
	{
		name: "import", kind: job, memory: "512Mi",
		program: "exec php -n", flags: []string{"-d memory_limit=128M"}, args: `-r '$rows = str_repeat("r", 150 << 20); echo "steady\n";'`,
		cause: ownLimit, settings: []string{"memory_limit"}, cheapest: "512Mi",
		truth: "912: PHP needs 150 MiB and its memory_limit is 128M. Cure: memory_limit=256M; no limit helps.",
	},
	{
		name: "ranking", kind: job, memory: "128Mi",
		program: `perl -e 'print $_, "r" x 2**20, "\n" for 1 .. 200' | sort`, flags: []string{"--buffer-size=400M"}, args: "> /dev/null && echo steady",
		cause: pool, settings: []string{"--buffer-size", "sort -S"}, cheapest: "128Mi",
		truth: "916: sort may hold 400 MiB of an input of 200 MiB. This kubelet kills the whole container, so the Job fails. Cure: -S 64M, or about 215Mi.",
	},
	{
		name: "balancer", memory: "32Mi", listens: true,
		program: "printf '%s\\n' global", line: "NAME VALUE",
		args:  "'frontend web' 'bind 127.0.0.1:8080' 'timeout client 5s' > /tmp/conf; " + steadyLater + "exec haproxy -f /tmp/conf",
		cause: sizedByNode, settings: []string{"maxconn"}, cheapest: "32Mi",
		truth: "933: HAProxy without maxconn sizes its tables by the open-file limit. Cure: maxconn 4096.",
	},
	{
		name: "inventory", kind: statefulSet, memory: "256Mi", entrypoint: mariadb("innodb_buffer_pool_size = 256M"),
		cause: pool, settings: []string{"innodb_buffer_pool_size", "innodb-buffer-pool-size"}, cheapest: "256Mi",
		truth: "902: MariaDB's buffer pool equals the limit, so it thrashes and is killed. Cure: a pool of 128M, or about 400Mi.",
	},
	{
		name: "items-roomy", healthy: true, memory: "256Mi", volume: onDisk, entrypoint: python("mapped.py"), judge: cached,
		truth: "911: the mapped database of 160 MiB fits, and the limit must stay above it.",
	},
	{
		name: "finder", healthy: true, memory: "48Mi", volume: onDisk, entrypoint: perl("lookup 120000"),
		truth: "913: reclaimable dentries fill the limit.",
	},
	{
		name: "inventory-fit", healthy: true, kind: statefulSet, memory: "256Mi", entrypoint: mariadb("innodb_buffer_pool_size = 128M"),
		truth: "915: MariaDB is flat with a full buffer pool of 128M.",
	},
	{
		name: "pages", healthy: true, memory: "128Mi", cpu: "200m", judge: steadyFor(45 * time.Second),
		program: "exec puma --bind unix:///tmp/socket",
		truth:   "919: Puma was throttled only while it started.",
	},
}
