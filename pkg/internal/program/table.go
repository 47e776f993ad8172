package program

const (
	kib = 1 << 10
	mib = 1 << 20
	gib = 1 << 30
)

func scriptHeap(name string) Setting {
	return Setting{Name: name, Role: HeapMax, Form: Variable, Unit: 1, Script: true}
}

func postgres(name, dashed string, role Role, unit uint64) Setting {
	return Setting{Name: name, Role: role, Form: Assigned, Unit: unit, Aliases: []string{"--" + name, "--" + dashed, "-c" + name}}
}

// Runtimes is all that is known about runtimes. Its settings are the allowlist for command lines and environment variables.
var Runtimes = []Runtime{
	{
		Programs: []string{"xz", "zstd", "pigz", "make", "memcached"},
		Settings: []Setting{
			{Name: "--workers", Role: Workers, Short: map[string]string{"gunicorn": "-w", "hypercorn": "-w", "puma": "-w"}},
			{Name: "--processes", Role: Workers, Short: map[string]string{"uwsgi": "-p"}},
			{Name: "--concurrency", Role: Workers, Short: map[string]string{"celery": "-c"}},
			{Name: "--jobs", Role: Workers, Short: map[string]string{"make": "-j"}},
			{Name: "WEB_CONCURRENCY", Role: Workers, Form: Variable},
			{Name: "--threads", Role: Threads, Aliases: []string{"-threads"}, Short: map[string]string{"xz": "-T", "zstd": "-T", "pigz": "-p", "memcached": "-t"}},
			{Name: "TOKIO_WORKER_THREADS", Role: Threads, Form: Variable},
			{Name: "RAYON_NUM_THREADS", Role: Threads, Form: Variable},
			{Name: "--memory-limit", Role: CacheMax, Unit: mib, Short: map[string]string{"memcached": "-m"}},
			{Name: "--innodb-buffer-pool-size", Role: CacheMax, Unit: 1, Aliases: []string{"--innodb_buffer_pool_size"}},
			{Name: "--wiredTigerCacheSizeGB", Role: CacheMax, Unit: gib},
			{Name: "MSSQL_MEMORY_LIMIT_MB", Role: CacheMax, Form: Variable, Unit: mib},
		},
	},
	{
		Name: JVM, Programs: []string{"java"}, HeapPercent: 25, SeesCPULimit: true,
		OffHeap:  "metaspace, code cache, thread stacks and direct buffers",
		Versions: "HotSpot 8u191 and 10 or later; on cgroup v2, 8u372, 11.0.16 and 15 or later",
		Docs:     "https://docs.oracle.com/en/java/javase/21/docs/specs/man/java.html",
		Options: []Options{
			{Name: "JAVA_TOOL_OPTIONS"}, {Name: "JDK_JAVA_OPTIONS"},
			{Name: "JAVA_OPTS", Script: true}, {Name: "JAVA_OPTIONS", Script: true}, {Name: "JVM_OPTS", Script: true}, {Name: "CATALINA_OPTS", Script: true},
			{Name: "ES_JAVA_OPTS", Script: true}, {Name: "LS_JAVA_OPTS", Script: true}, {Name: "KAFKA_HEAP_OPTS", Script: true},
			{Name: "_JAVA_OPTIONS", Overrides: true},
		},
		Settings: []Setting{
			{Name: "-Xmx", Role: HeapMax, Form: Joined, Unit: 1},
			{Name: "-XX:MaxHeapSize", Role: HeapMax, Form: Assigned, Unit: 1},
			{Name: "-XX:MaxRAMPercentage", Role: HeapPercent, Form: Assigned},
			{Name: "-XX:MaxRAMFraction", Role: HeapFraction, Form: Assigned},
			{Name: "-XX:MinRAMPercentage", Role: SmallHeapPercent, Form: Assigned},
			{Name: "-Xms", Role: HeapInitial, Form: Joined, Unit: 1},
			{Name: "-XX:InitialHeapSize", Role: HeapInitial, Form: Assigned, Unit: 1},
			{Name: "-XX:InitialRAMPercentage", Role: HeapInitialPercent, Form: Assigned},
			{Name: "-Xmn", Role: YoungHeap, Form: Joined, Unit: 1},
			{Name: "-Xss", Role: Stack, Form: Joined, Unit: 1},
			{Name: "-XX:MaxRAM", Role: VisibleMemory, Form: Assigned, Unit: 1},
			{Name: "-XX:MaxDirectMemorySize", Role: DirectMemory, Form: Assigned, Unit: 1},
			{Name: "-XX:MaxMetaspaceSize", Role: Metaspace, Form: Assigned, Unit: 1},
			{Name: "-XX:ReservedCodeCacheSize", Role: CodeCache, Form: Assigned, Unit: 1},
			{Name: "-XX:+AlwaysPreTouch", Role: PreTouch, Form: Switch},
			{Name: "-XX:-UseContainerSupport", Role: IgnoresLimits, Form: Switch},
			{Name: "-XX:ActiveProcessorCount", Role: CPUs, Form: Assigned},
			{Name: "-XX:ParallelGCThreads", Role: GCThreads, Form: Assigned},
			scriptHeap("MAX_HEAP_SIZE"), scriptHeap("SOLR_HEAP"), scriptHeap("HEAP_SIZE"), scriptHeap("JVM_HEAP_SIZE"),
			scriptHeap("NEO4J_dbms_memory_heap_max__size"), scriptHeap("NEO4J_server_memory_heap_max__size"),
		},
	},
	{
		Name:     Go,
		OffHeap:  "C libraries, memory-mapped files and tmpfs",
		Versions: "GOMEMLIMIT: 1.19 or later. GOMAXPROCS follows the CPU limit, with a minimum of 2, only if go.mod says 1.25 or later",
		Docs:     "https://pkg.go.dev/runtime#hdr-Environment_Variables",
		Settings: []Setting{
			{Name: "GOMEMLIMIT", Role: HeapMax, Form: Variable, Unit: 1, Words: []string{"off"}},
			{Name: "GOGC", Role: GCPercent, Form: Variable, Words: []string{"off"}},
			{Name: "GOMAXPROCS", Role: CPUs, Form: Variable},
		},
	},
	{
		Name: NodeJS, Programs: []string{"node", "nodejs", "node-MainThread"},
		OffHeap:  "buffers, the young generation and native modules",
		Versions: "12 or later, but the percentage is not in 20 or earlier; the default heap depends on the version and on the memory limit",
		Docs:     "https://nodejs.org/api/cli.html",
		Options:  []Options{{Name: "NODE_OPTIONS"}},
		Settings: []Setting{
			{Name: "--max-old-space-size", Role: HeapMax, Form: Assigned, Unit: mib, Aliases: []string{"--max_old_space_size"}},
			{Name: "--max-old-space-size-percentage", Role: HeapPercent, Form: Assigned},
			{Name: "--max-semi-space-size", Role: YoungHeap, Form: Assigned, Unit: mib, Aliases: []string{"--max_semi_space_size"}},
			{Name: "UV_THREADPOOL_SIZE", Role: Threads, Form: Variable},
		},
	},
	{
		Name: DotNet, Programs: []string{"dotnet"}, HeapPercent: 75, SeesCPULimit: true,
		OffHeap:  "compiled code, thread stacks and native libraries",
		Versions: "6 or later; the GC variables are hexadecimal",
		Docs:     "https://learn.microsoft.com/dotnet/core/runtime-config/garbage-collector",
		Settings: []Setting{
			{Name: "DOTNET_GCHeapHardLimit", Role: HeapMax, Form: Variable, Unit: 1, Hex: true},
			{Name: "DOTNET_GCHeapHardLimitPercent", Role: HeapPercent, Form: Variable, Hex: true},
			{Name: "DOTNET_GCHeapCount", Role: GCThreads, Form: Variable, Hex: true},
			{Name: "DOTNET_PROCESSOR_COUNT", Role: CPUs, Form: Variable},
		},
	},
	{
		Name: Python, Programs: []string{"python", "gunicorn", "uvicorn", "hypercorn", "uwsgi", "celery"},
		Versions: "gunicorn 19.7 or later; os.cpu_count() ignores the CPU limit",
		Docs:     "https://gunicorn.org/configure",
		Options:  []Options{{Name: "GUNICORN_CMD_ARGS"}},
		Settings: []Setting{
			{Name: "--preload", Role: Preload, Form: Switch},
			{Name: "PYTHON_CPU_COUNT", Role: CPUs, Form: Variable}, // 3.13 or later
		},
	},
	{
		Name: Ruby, Programs: []string{"ruby", "puma", "unicorn", "sidekiq"}, Retitles: true,
		Settings: []Setting{{Name: "RAILS_MAX_THREADS", Role: Threads, Form: Variable}},
	},
	{Name: PHP, Programs: []string{"php", "php-fpm"}, Retitles: true},
	{
		Name: Nginx, Programs: []string{"nginx"}, Retitles: true, ConfigFile: "nginx.conf",
		Versions: "1.3.8 or later: worker_processes auto counts the node's CPUs",
		Docs:     "https://nginx.org/en/docs/ngx_core_module.html#worker_processes",
		Settings: []Setting{{Name: "worker_processes", Role: Workers, Words: []string{"auto"}}},
	},
	{
		Name: Redis, Programs: []string{"redis-server", "valkey-server", "keydb-server", "redis-rdb-bgsav", "redis-aof-rewri"}, Retitles: true, ConfigFile: "redis.conf",
		OffHeap:  "fragmentation, client buffers, and pages copied during a snapshot",
		Versions: "4 or later, and Valkey; by default maxmemory is unlimited and the policy is noeviction",
		Docs:     "https://redis.io/docs/latest/develop/reference/eviction/",
		Settings: []Setting{
			{Name: "--maxmemory", Role: CacheMax, Unit: 1, Decimal: true},
			{Name: "--maxmemory-policy", Role: EvictionPolicy, Words: []string{
				"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
				"allkeys-lrm", "volatile-lrm",
			}},
			{Name: "--io-threads", Role: Threads},
		},
	},
	{
		Name: PostgreSQL, Programs: []string{"postgres", "postmaster"}, ConfigFile: "postgresql.conf",
		OffHeap:  "work_mem for each sort or hash, and each connection's process",
		Versions: "10 or later; shared_buffers is anonymous shared memory, 128MB by default, and parallel queries use /dev/shm",
		Docs:     "https://www.postgresql.org/docs/current/runtime-config-resource.html",
		Settings: []Setting{
			postgres("shared_buffers", "shared-buffers", SharedBuffers, 8*kib),
			postgres("work_mem", "work-mem", WorkMemory, kib),
			postgres("maintenance_work_mem", "maintenance-work-mem", MaintenanceMemory, kib),
			postgres("max_connections", "max-connections", Connections, 0),
			postgres("max_parallel_workers_per_gather", "max-parallel-workers-per-gather", ParallelWorkers, 0),
		},
	},
	{
		Name:     OpenMP,
		Versions: "all versions of libgomp and OpenBLAS: one thread for each CPU by default",
		Docs:     "https://gcc.gnu.org/onlinedocs/libgomp/OMP_005fNUM_005fTHREADS.html",
		Settings: []Setting{
			{Name: "OMP_NUM_THREADS", Role: Threads, Form: Variable},
			{Name: "OPENBLAS_NUM_THREADS", Role: Threads, Form: Variable},
			{Name: "MKL_NUM_THREADS", Role: Threads, Form: Variable},
		},
	},
}
