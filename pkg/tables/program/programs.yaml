# One row for each runtime or program. The fields are those of Runtime and Setting in runtime.go, and of Sizer in sizer.go.
# The settings and options are also the allowlist for command lines and environment variables, except those of form Key,
# and for the files in mounted ConfigMaps. A row without `verified` is unchecked: a fix names its setting, but gives no value.
# `Run` needs a trial in testdata/trials.yaml, and `Checked` a `source`.
# After a change, `go test ./pkg/tables/program -update` rewrites docs/reference/programs.md.

# The row without a name has the settings that several programs share.
- source: the thread pools of Tokio and Rayon
  settings:
  - {name: --workers, role: Workers, verified: Run, programs: [gunicorn, uvicorn, hypercorn, puma], short: {gunicorn: -w, hypercorn: -w, puma: -w}}
  - {name: --processes, role: Workers, verified: Run, programs: [uwsgi], short: {uwsgi: -p}}
  - {name: --concurrency, role: Workers, verified: Run, programs: [celery, celeryd], short: {celery: -c}}
  - {name: --jobs, role: Workers, verified: Run, programs: [make, cargo], short: {make: -j, cargo: -j}}
  - {name: WEB_CONCURRENCY, role: Workers, verified: Run, form: Variable}
  - {name: --threads, role: Threads, short: {xz: -T, zstd: -T, memcached: -t}}
  - {name: TOKIO_WORKER_THREADS, role: Threads, verified: Checked, form: Variable, computes: true}
  - {name: RAYON_NUM_THREADS, role: Threads, verified: Checked, form: Variable, computes: true}

# Languages and their runtimes

- name: JVM
  verified: Run
  source: the start scripts of Jetty's image, Cassandra and Keycloak
  programs: [java]
  language: true
  images: ["*openjdk", "*java", "*jdk", "*jre", "*temurin", corretto, amazoncorretto, ibm-semeru-runtimes, sapmachine, jetty, wildfly, jenkins]
  heapPercent: 25
  bounded: true
  offHeap: metaspace, code cache, thread stacks and direct buffers
  profiler: Native Memory Tracking or a heap dump
  versions: HotSpot 8u191 and 10 or later; on cgroup v2, 8u372, 11.0.16 and 15 or later
  docs: https://docs.oracle.com/en/java/javase/21/docs/specs/man/java.html
  launcher:
    main: the jar or main class
    valueOptions: [-cp, -classpath, --class-path, -p, --module-path, --upgrade-module-path, --add-modules, --limit-modules, --add-exports,
      --add-opens, --add-reads, --patch-module, --enable-native-access, --source]
  options:
  - {name: JAVA_TOOL_OPTIONS, logged: JVMOptionsPickedUp}
  - {name: JDK_JAVA_OPTIONS}
  - {name: JAVA_OPTS, script: true}
  - {name: JAVA_OPTIONS, script: true, verified: Checked}
  - {name: JVM_OPTS, script: true, verified: Checked}
  - {name: CATALINA_OPTS, script: true}
  - {name: JAVA_OPTS_APPEND, script: true, verified: Checked}
  - {name: _JAVA_OPTIONS, overrides: true, logged: JVMOverridePickedUp}
  settings:
  - {name: -Xmx, role: HeapMax, form: Joined, unit: 1, suffix: m, minimum: 2Mi, companions: [-Xms]}
  - {name: "-XX:MaxHeapSize", role: HeapMax, form: Assigned, unit: 1, suffix: m}
  - {name: "-XX:MaxRAMPercentage", role: HeapPercent, form: Assigned}
  - {name: "-XX:MaxRAMFraction", role: HeapFraction, form: Assigned}
  - {name: "-XX:MinRAMPercentage", role: SmallHeapPercent, form: Assigned}
  - {name: -Xms, role: HeapInitial, form: Joined, unit: 1, suffix: m}
  - {name: "-XX:InitialHeapSize", role: HeapInitial, form: Assigned, unit: 1, suffix: m}
  - {name: "-XX:InitialRAMPercentage", role: HeapInitialPercent, form: Assigned}
  - {name: -Xmn, role: YoungHeap, form: Joined, unit: 1, suffix: m}
  - {name: -Xss, role: Stack, form: Joined, unit: 1, suffix: m}
  - {name: "-XX:MaxRAM", role: VisibleMemory, form: Assigned, unit: 1, suffix: m}
  - {name: "-XX:MaxDirectMemorySize", role: DirectMemory, form: Assigned, unit: 1, suffix: m}
  - {name: "-XX:MaxMetaspaceSize", role: Metaspace, form: Assigned, unit: 1, suffix: m}
  - {name: "-XX:ReservedCodeCacheSize", role: CodeCache, form: Assigned, unit: 1, suffix: m}
  - {name: "-XX:+AlwaysPreTouch", role: PreTouch, form: Switch}
  - {name: "-XX:-UseContainerSupport", role: IgnoresLimits, form: Switch}
  - {name: "-XX:ActiveProcessorCount", role: CPUs, form: Assigned}
  - {name: "-XX:ParallelGCThreads", role: GCThreads, form: Assigned}
  - {name: HEAP_SIZE, role: HeapMax, verified: Unchecked, form: Variable, unit: 1, suffix: m, script: true}
  - {name: JVM_HEAP_SIZE, role: HeapMax, verified: Unchecked, form: Variable, unit: 1, suffix: m, script: true}
  memory: {name: -Xmx, follows: Limit, default: 25%}
  cpu: {name: "-XX:ActiveProcessorCount", follows: Limit, how: "shrink the application's thread pools (-XX:ActiveProcessorCount sizes only the default ones)"}

- name: Go
  verified: Run
  language: true
  images: [golang]
  offHeap: C libraries, memory-mapped files and tmpfs
  profiler: a pprof heap profile
  versions: "GOMEMLIMIT: 1.19 or later. GOMAXPROCS follows the CPU limit, with a minimum of 2, only if go.mod says 1.25 or later"
  docs: https://pkg.go.dev/runtime#hdr-Environment_Variables
  settings:
  - {name: GOMEMLIMIT, role: HeapMax, form: Variable, unit: 1, suffix: MiB, suffixes: [B, KiB, MiB, GiB, TiB], words: ["off"]}
  - {name: GOGC, role: GCPercent, form: Variable, words: ["off"]}
  - {name: GOMAXPROCS, role: CPUs, form: Variable, computes: true}
  memory: {name: GOMEMLIMIT, follows: Unbounded}
  cpu: {name: GOMAXPROCS, follows: NodeCPUs}

- name: Node.js
  verified: Run
  language: true
  images: [node, nodejs]
  programs: [node, nodejs, node-MainThread, MainThread, next-server]
  bounded: true
  offHeap: buffers, the young generation and native modules
  profiler: a heap snapshot
  versions: 12 or later, but the percentage is not in 20 or earlier; the default heap depends on the version and on the memory limit
  docs: https://nodejs.org/api/cli.html
  launcher:
    main: the script
    valueOptions: [-r, --require, --import, --loader, --experimental-loader, -C, --conditions, -e, --eval, -p, --print, --env-file,
      --env-file-if-exists, --title, --input-type, --inspect-port, --max-http-header-size, --dns-result-order, --unhandled-rejections,
      --disable-warning, --disable-proto, --redirect-warnings, --diagnostic-dir, --report-dir, --report-directory, --report-filename,
      --report-signal, --heapsnapshot-signal, --heapsnapshot-near-heap-limit, --heap-prof-dir, --cpu-prof-dir, --icu-data-dir,
      --openssl-config, --tls-cipher-list, --v8-pool-size, --allow-fs-read, --allow-fs-write, --watch-path]
  options:
  - {name: NODE_OPTIONS}
  settings:
  - {name: --max-old-space-size, role: HeapMax, form: Assigned, unit: 1Mi, aliases: [--max_old_space_size]}
  - {name: --max-old-space-size-percentage, role: HeapPercent, form: Assigned}
  - {name: --max-semi-space-size, role: YoungHeap, form: Assigned, unit: 1Mi, aliases: [--max_semi_space_size]}
  - {name: UV_THREADPOOL_SIZE, role: Threads, form: Variable}
  memory: {name: --max-old-space-size, follows: Limit}
  cpu: {name: UV_THREADPOOL_SIZE, follows: Fixed, default: "4", how: run fewer worker processes or lower UV_THREADPOOL_SIZE}

- name: .NET
  verified: Run
  programs: [dotnet]
  heapPercent: 75
  offHeap: compiled code, thread stacks and native libraries
  profiler: dotnet-gcdump
  versions: 6 or later; the GC variables are hexadecimal
  docs: https://learn.microsoft.com/dotnet/core/runtime-config/garbage-collector
  settings:
  - {name: DOTNET_GCHeapHardLimit, role: HeapMax, form: Variable, unit: 1, hex: true}
  - {name: DOTNET_GCHeapHardLimitPercent, role: HeapPercent, form: Variable, hex: true}
  - {name: DOTNET_GCHeapCount, role: GCThreads, form: Variable, hex: true}
  - {name: DOTNET_PROCESSOR_COUNT, role: CPUs, form: Variable, computes: true}
  memory: {name: DOTNET_GCHeapHardLimit, follows: Limit, default: 75%}
  cpu: {name: DOTNET_PROCESSOR_COUNT, follows: Limit}

- name: Python
  verified: Run
  language: true
  images: [python]
  programs: [python, hypercorn]
  profiler: tracemalloc or memray
  options:
  - {name: GUNICORN_CMD_ARGS, program: gunicorn}
  settings:
  - {name: --preload, role: Preload, form: Switch}
  - {name: PYTHON_CPU_COUNT, role: CPUs, form: Variable} # 3.13 or later
  versions: os.cpu_count() ignores the CPU limit, and so do most native libraries
  docs: https://docs.python.org/3/library/os.html#os.cpu_count
  cpu: {name: OMP_NUM_THREADS, follows: NodeCPUs, how: "run fewer processes, or set OMP_NUM_THREADS=VALUE for native libraries"}

- name: Ruby
  verified: Run
  language: true
  images: [ruby]
  programs: [ruby, unicorn]
  retitles: true
  settings:
  - {name: RAILS_MAX_THREADS, role: Threads, form: Variable}
  docs: https://guides.rubyonrails.org/tuning_performance_for_deployment.html

- name: PHP
  verified: Run
  language: true
  images: [php]
  programs: [php]
  retitles: true
  argument: -d NAME=VALUE
  file: {name: php.ini, syntax: NAME = VALUE}
  settings:
  - {name: memory_limit, role: ScriptMemory, form: Key, unit: 1, suffix: M, minimum: 2Mi, atCap: Refuses, risk: A script that needs more than memory_limit fails.}
  docs: https://www.php.net/manual/en/ini.core.php#ini.memory-limit
  memory: {name: memory_limit, follows: Fixed, default: 128M, share: 75}

- name: Erlang VM
  verified: Run
  programs: [beam.smp]
  images: [erlang, elixir]
  versions: follows the CPU limit since OTP 23
  docs: https://www.erlang.org/doc/apps/erts/erl_cmd.html
  atStart: {name: ERL_MAX_PORTS, role: Connections, form: Variable, atCap: Refuses, follows: OpenFiles, count: 65536}
  cpu: {name: +S, role: Threads, form: Key, follows: Limit, default: a scheduler for each CPU, how: "set '+S VALUE:VALUE' in ERL_FLAGS"}

- name: OpenMP
  verified: Run
  versions: "all versions of libgomp and OpenBLAS: one thread for each CPU by default"
  docs: https://gcc.gnu.org/onlinedocs/libgomp/OMP_005fNUM_005fTHREADS.html
  settings:
  - {name: OMP_NUM_THREADS, role: Threads, form: Variable, computes: true}
  - {name: OPENBLAS_NUM_THREADS, role: Threads, form: Variable, computes: true}
  - {name: MKL_NUM_THREADS, role: Threads, form: Variable, computes: true}
  cpu: {name: OMP_NUM_THREADS, follows: NodeCPUs}

# Databases and search

- name: PostgreSQL
  keeps: Data
  verified: Run
  images: ["*postgres", "*postgresql", "*timescaledb", "*postgis", spilo]
  programs: [postgres, postmaster]
  bounded: true
  offHeap: work_mem for each sort or hash, and each connection's process
  argument: -c NAME=VALUE
  file: {name: postgresql.conf, syntax: NAME = VALUE}
  versions: 10 or later; shared_buffers is anonymous shared memory, 128MB by default, and parallel queries use /dev/shm
  docs: https://www.postgresql.org/docs/current/runtime-config-resource.html
  settings:
  - {name: shared_buffers, role: SharedBuffers, atCap: Evicts, form: Assigned, unit: 8Ki, suffix: MB, minimum: 128Ki, aliases: [--shared_buffers, --shared-buffers, -cshared_buffers]}
  - {name: work_mem, role: WorkMemory, atCap: Spills, form: Assigned, unit: 1Ki, suffix: MB, minimum: 64Ki, aliases: [--work_mem, --work-mem, -cwork_mem]}
  - {name: maintenance_work_mem, role: MaintenanceMemory, form: Assigned, unit: 1Ki, suffix: MB, aliases: [--maintenance_work_mem, --maintenance-work-mem, -cmaintenance_work_mem]}
  - {name: max_connections, role: Connections, form: Assigned, aliases: [--max_connections, --max-connections, -cmax_connections]}
  - name: max_parallel_workers_per_gather
    role: ParallelWorkers
    form: Assigned
    aliases: [--max_parallel_workers_per_gather, --max-parallel-workers-per-gather, -cmax_parallel_workers_per_gather]
  memory: {name: shared_buffers, follows: Fixed, default: 128MB, share: 25}
  cpu: {name: max_parallel_workers_per_gather, follows: Fixed, default: "2"}

- name: MySQL
  keeps: Data
  verified: Run
  source: docker-library/mysql issue 579
  images: ["*mysql", percona]
  programs: [mysqld]
  bounded: true
  file: {name: my.cnf, syntax: NAME = VALUE}
  versions: it rounds the buffer pool up to a multiple of 128M, and in 8.0 to a multiple of 1G above 1G
  docs: https://dev.mysql.com/doc/refman/8.4/en/innodb-parameters.html#sysvar_innodb_buffer_pool_size
  settings:
  - {name: --innodb-buffer-pool-size, key: innodb_buffer_pool_size, role: CacheMax, atCap: Evicts, unit: 1, suffix: M, minimum: 5Mi, steps: [1Gi, 128Mi],
    aliases: [--innodb_buffer_pool_size]}
  memory: {name: --innodb-buffer-pool-size, follows: Fixed, default: 128M, share: 50}
  atStart: {name: nofile, role: Connections, verified: Checked, form: Key, atCap: Waits, follows: OpenFiles, until: "8", count: 65536, how: "run 'ulimit -n VALUE' before the entrypoint"}

- name: MariaDB
  keeps: Data
  verified: Run
  runsOn: MySQL
  programs: [mariadbd]
  images: ["*mariadb"]
  docs: https://mariadb.com/kb/en/innodb-system-variables/#innodb_buffer_pool_size

- name: MongoDB
  keeps: Data
  verified: Run
  images: ["*mongo", "*mongodb"]
  programs: [mongod]
  bounded: true
  docs: https://www.mongodb.com/docs/manual/reference/program/mongod/
  settings:
  - {name: --wiredTigerCacheSizeGB, role: CacheMax, atCap: Evicts, unit: 1Gi, minimum: 256Mi}
  versions: older releases do not read the limit on cgroup v2
  memory: {name: --wiredTigerCacheSizeGB, follows: Limit, default: half of the memory above 1Gi, share: 25}

- name: SQL Server
  keeps: Data
  programs: [sqlservr]
  images: [mssql/server, mssql]
  bounded: true
  docs: https://learn.microsoft.com/sql/linux/sql-server-linux-configure-environment-variables
  settings:
  - {name: MSSQL_MEMORY_LIMIT_MB, role: CacheMax, atCap: Evicts, form: Variable, unit: 1Mi, minimum: 2Gi}
  versions: on cgroup v2, it reads the limit since 2022 CU20
  memory: {name: MSSQL_MEMORY_LIMIT_MB, follows: Limit, default: 80%, since: "2022", share: 75}

- name: ClickHouse
  keeps: Data
  verified: Checked
  source: ServerSettings.cpp
  programs: [clickhouse-server, clickhouse]
  images: [clickhouse-server, clickhouse]
  bounded: true
  file: {name: config.xml, syntax: <NAME>VALUE</NAME>, only: true}
  versions: older releases do not read the limit on cgroup v2
  docs: https://clickhouse.com/docs/operations/server-configuration-parameters/settings
  memory: {name: max_server_memory_usage, role: MemoryMax, atCap: Refuses, form: Key, unit: 1, follows: Limit, default: 90%, share: 75, risk: Queries that need more memory then fail.}

- name: CockroachDB
  keeps: Data
  verified: Checked
  source: cliflags/flags.go
  runsOn: Go
  programs: [cockroach]
  images: [cockroach]
  bounded: true
  docs: https://www.cockroachlabs.com/docs/stable/cockroach-start
  memory: {name: --cache, role: CacheMax, programs: [cockroach], atCap: Evicts, unit: 1, suffix: MiB, share: 25}

- name: etcd
  keeps: Data
  verified: Run
  runsOn: Go
  programs: [etcd]
  images: [etcd]
  docs: https://etcd.io/docs/latest/op-guide/hardware/

- name: Cassandra
  keeps: Data
  verified: Checked
  source: cassandra-env.sh and the official image's entrypoint
  runsOn: JVM
  programs: [org.apache.cassandra.service.CassandraDaemon]
  images: [cassandra]
  docs: https://cassandra.apache.org/doc/latest/cassandra/managing/configuration/cass_env_sh_file.html
  memory: {name: MAX_HEAP_SIZE, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, follows: NodeMemory, default: a quarter to a half, share: 50,
    risk: "With the CMS collector, also set HEAP_NEWSIZE, or Cassandra does not start."}

- name: Elasticsearch
  keeps: Data
  verified: Checked
  source: elasticsearch-env and Bitnami's libelasticsearch.sh
  runsOn: JVM
  programs: [org.elasticsearch.bootstrap.Elasticsearch]
  images: [elasticsearch]
  sizesItself: true
  equalCompanions: true
  ignores: [JAVA_TOOL_OPTIONS, _JAVA_OPTIONS]
  versions: Bitnami's image has a fixed heap of 1024m by default
  docs: https://www.elastic.co/docs/reference/elasticsearch/jvm-settings
  options:
  - {name: ES_JAVA_OPTS, script: true}
  settings:
  - {name: ELASTICSEARCH_HEAP_SIZE, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, images: [bitnami/elasticsearch, bitnamilegacy/elasticsearch]}
  memory: {name: -Xmx, follows: Limit, default: 50%, share: 50, maximum: 26Gi}

- name: OpenSearch
  keeps: Data
  verified: Checked
  source: opensearch-env, JvmOptionsParser.java and Bitnami's opensearch-env.sh
  runsOn: JVM
  programs: [org.opensearch.bootstrap.OpenSearch]
  images: [opensearch]
  equalCompanions: true
  ignores: [JAVA_TOOL_OPTIONS]
  docs: https://docs.opensearch.org/latest/install-and-configure/install-opensearch/index/
  options:
  - {name: OPENSEARCH_JAVA_OPTS, script: true}
  settings:
  - {name: OPENSEARCH_HEAP_SIZE, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, images: [bitnami/opensearch, bitnamilegacy/opensearch]}
  memory: {name: -Xmx, follows: Fixed, default: 1g, share: 50, maximum: 26Gi}

- name: Solr
  keeps: Data
  verified: Checked
  source: solr.in.sh and Bitnami's solr-env.sh
  runsOn: JVM
  images: [solr]
  docs: https://solr.apache.org/guide/solr/latest/deployment-guide/jvm-settings.html
  options:
  - {name: SOLR_JAVA_MEM, script: true, unless: [SOLR_HEAP]}
  memory: {name: SOLR_HEAP, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, follows: Fixed, default: 512m}

- name: Neo4j
  keeps: Data
  runsOn: JVM
  images: [neo4j]
  docs: https://neo4j.com/docs/operations-manual/current/docker/configuration/
  settings:
  - {name: NEO4J_server_memory_heap_max__size, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, companions: [NEO4J_server_memory_heap_initial__size]}
  - {name: NEO4J_server_memory_heap_initial__size, role: HeapInitial, form: Variable, unit: 1, suffix: m, script: true}
  - {name: NEO4J_dbms_memory_heap_max__size, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, companions: [NEO4J_dbms_memory_heap_initial__size]}
  - {name: NEO4J_dbms_memory_heap_initial__size, role: HeapInitial, form: Variable, unit: 1, suffix: m, script: true}
  memory: {name: NEO4J_server_memory_heap_max__size}

- name: MinIO
  keeps: Data
  verified: Run
  runsOn: Go
  programs: [minio]
  images: [minio]
  docs: https://github.com/minio/minio/blob/master/docs/throttle/README.md
  memory: {name: MINIO_API_REQUESTS_MAX, role: Connections, atCap: Refuses, form: Variable, follows: Limit}

# Caches

- name: Redis
  verified: Run
  images: ["*redis", "*valkey", "*keydb"]
  programs: [redis-server, valkey-server, keydb-server, redis-rdb-bgsav, redis-aof-rewri]
  retitles: true
  bounded: true
  offHeap: fragmentation, client buffers, and pages copied during a snapshot
  argument: NAME VALUE
  file: {name: redis.conf, syntax: NAME VALUE}
  versions: 4 or later, and Valkey; by default maxmemory is unlimited and the policy is noeviction
  docs: https://redis.io/docs/latest/develop/reference/eviction/
  settings:
  - {name: --maxmemory, role: CacheMax, unit: 1, suffix: mb, decimal: true, atCap: Refuses, evictsWith: --maxmemory-policy,
    risk: "At maxmemory, Redis rejects writes unless maxmemory-policy lets it delete keys."}
  - name: --maxmemory-policy
    role: EvictionPolicy
    words: [noeviction, allkeys-lru, allkeys-lfu, allkeys-random, volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lrm, volatile-lrm]
  - {name: --io-threads, role: Threads}
  memory: {name: --maxmemory, follows: Unbounded, zeroIsUnlimited: true, share: 50}
  cpu: {name: --io-threads, follows: Fixed, default: "1"}

- name: Dragonfly
  verified: Checked
  source: dfly_main.cc
  programs: [dragonfly]
  images: [dragonfly]
  bounded: true
  docs: https://www.dragonflydb.io/docs/managing-dragonfly/flags
  memory: {name: --maxmemory, role: MemoryMax, atCap: Refuses, programs: [dragonfly], unit: 1, suffix: mb, follows: Limit, default: 80%,
    risk: Dragonfly does not start with less than 256Mi for each of its --proactor_threads.}
  cpu: {name: --proactor_threads, role: Threads, follows: Limit}

- name: Memcached
  keeps: Cache
  verified: Run
  source: Bitnami's run.sh
  programs: [memcached]
  images: ["*memcached"]
  bounded: true
  docs: https://docs.memcached.org/serverguide/configuring/
  settings:
  - {name: MEMCACHED_CACHE_SIZE, role: CacheMax, verified: Checked, atCap: Evicts, form: Variable, unit: 1Mi, minimum: 2Mi, script: true,
    images: [bitnami/memcached, bitnamilegacy/memcached]}
  - {name: MEMCACHED_THREADS, role: Threads, verified: Checked, form: Variable, script: true, images: [bitnami/memcached, bitnamilegacy/memcached]}
  memory: {name: --memory-limit, role: CacheMax, atCap: Evicts, programs: [memcached], short: {memcached: -m}, unit: 1Mi, minimum: 2Mi, follows: Fixed, default: "64", share: 70}
  cpu: {name: --threads, follows: Fixed, default: "4"}

- name: Varnish
  keeps: Cache
  verified: Run
  source: docker-varnish-entrypoint
  programs: [varnishd, cache-main]
  images: [varnish]
  bounded: true
  argument: -s NAMEVALUE
  versions: the official image passes VARNISH_SIZE, and a second -s would add a store
  docs: https://varnish-cache.org/docs/trunk/reference/varnishd.html
  settings:
  - {name: VARNISH_SIZE, role: CacheMax, verified: Checked, atCap: Evicts, form: Variable, unit: 1, suffix: M, script: true, images: [varnish]}
  memory: {name: "malloc,", label: -s malloc, aliases: ["-smalloc,"], role: CacheMax, atCap: Evicts, form: Joined, unit: 1, suffix: m, follows: Fixed, default: 100m, share: 50}

- name: Squid
  keeps: Cache
  verified: Run
  programs: [squid]
  images: [squid]
  bounded: true
  file: {name: squid.conf, syntax: NAME VALUE, only: true}
  docs: https://www.squid-cache.org/Doc/config/cache_mem/
  atStart: {name: max_filedescriptors, role: Connections, atCap: Waits, form: Key, follows: OpenFiles, count: 65536}
  memory: {name: cache_mem, role: CacheMax, atCap: Evicts, form: Key, unit: 1, suffix: " MB", follows: Fixed, default: 256 MB, share: 33}

# Proxies and web servers

- name: nginx
  verified: Run
  images: ["*nginx"]
  programs: [nginx]
  retitles: true
  argument: NAME VALUE
  file: {name: nginx.conf, syntax: NAME VALUE;, only: true}
  versions: "1.3.8 or later: worker_processes auto counts the node's CPUs"
  docs: https://nginx.org/en/docs/ngx_core_module.html#worker_processes
  settings:
  - {name: worker_processes, role: Workers, words: [auto]}
  memory: {name: worker_processes, follows: NodeCPUs, default: auto in the official image}
  cpu: {name: worker_processes, follows: NodeCPUs, default: auto in the official image}

- name: ingress-nginx
  verified: Checked
  source: configmap.go and cpu_linux.go
  runsOn: nginx
  beside: [nginx-ingress-c]
  images: [ingress-nginx/controller, ingress-nginx/controller-chroot, nginx-ingress-controller]
  argument: 'NAME: "VALUE"'
  file: {name: the controller's ConfigMap, syntax: 'NAME: "VALUE"', only: true}
  docs: https://kubernetes.github.io/ingress-nginx/user-guide/nginx-configuration/configmap/#worker-processes
  settings:
  - {name: worker-processes, role: Workers, form: Key}
  versions: on cgroup v1, earlier releases follow the CPU limit too
  memory: {name: worker-processes, follows: Limit, default: auto, since: "1.11.2"}
  cpu: {name: worker-processes, follows: Limit, default: auto, since: "1.11.2"}

- name: Kong
  verified: Checked
  source: kong_defaults.lua and the official image's entrypoint
  runsOn: nginx
  images: [kong, kong-gateway]
  docs: https://developer.konghq.com/gateway/configuration/
  memory: {name: KONG_NGINX_WORKER_PROCESSES, role: Workers, form: Variable, words: [auto], follows: NodeCPUs, default: auto}
  cpu: {name: KONG_NGINX_WORKER_PROCESSES, follows: NodeCPUs, default: auto}

- name: HAProxy
  verified: Run
  programs: [haproxy]
  images: [haproxy]
  file: {name: the global section of haproxy.cfg, syntax: NAME VALUE, section: global, only: true}
  docs: https://docs.haproxy.org/3.2/configuration.html#maxconn
  memory: {name: maxconn, role: Connections, atCap: Waits, form: Key, follows: OpenFiles, share: 25, each: 33Ki, risk: Connections beyond maxconn wait.}
  cpu: {name: nbthread, role: Threads, form: Key, follows: NodeCPUs}

- name: Envoy
  verified: Checked
  source: options_impl.cc
  programs: [envoy]
  images: [envoy]
  argument: NAME VALUE
  versions: releases from 1.37 can read the CPU limit
  docs: https://www.envoyproxy.io/docs/envoy/latest/operations/cli
  memory: {name: --concurrency, role: Threads, programs: [envoy], follows: NodeCPUs}
  cpu: {name: --concurrency, follows: NodeCPUs}

- name: Istio proxy
  verified: Checked
  source: pilot-agent's config.go
  runsOn: Envoy
  beside: [pilot-agent]
  images: [proxyv2]
  docs: https://istio.io/latest/docs/reference/config/istio.mesh.v1alpha1/#ProxyConfig
  memory: {name: concurrency, role: Threads, form: Key, follows: Limit, how: "lower concurrency in the pod's proxy.istio.io/config annotation"}
  cpu: {name: concurrency, follows: Limit, how: "set 'concurrency: VALUE' in the pod's proxy.istio.io/config annotation"}

- name: Apache httpd
  verified: Run
  programs: [httpd, apache]
  images: [httpd]
  file: {name: the MPM's configuration, syntax: NAME VALUE, only: true}
  versions: "with a threaded MPM, the default is 400 threads"
  docs: https://httpd.apache.org/docs/2.4/mod/mpm_common.html#maxrequestworkers
  memory: {name: MaxRequestWorkers, role: Workers, form: Key, follows: Fixed, default: "256",
    risk: "With the event or worker MPM, MaxRequestWorkers counts threads: multiply the number of processes by ThreadsPerChild."}
  cpu: {name: MaxRequestWorkers, waits: true, follows: Fixed, default: "256"}

- name: Traefik
  verified: Run
  runsOn: Go
  programs: [traefik]
  images: [traefik]
  docs: https://doc.traefik.io/traefik/

- name: CoreDNS
  verified: Checked
  source: coremain/run.go
  runsOn: Go
  programs: [coredns]
  images: [coredns]
  versions: recent releases set GOMAXPROCS from the CPU limit
  docs: https://coredns.io/manual/toc/

- name: PgBouncer
  verified: Run
  programs: [pgbouncer]
  images: [pgbouncer]
  file: {name: pgbouncer.ini, syntax: NAME = VALUE, only: true}
  docs: https://www.pgbouncer.org/config.html
  memory: {name: max_client_conn, role: Connections, atCap: Refuses, risk: PgBouncer rejects connections beyond max_client_conn., form: Key, follows: Fixed, default: "100"}

# Brokers

- name: Kafka
  keeps: DataLogs
  verified: Checked
  source: kafka-server-start.sh
  runsOn: JVM
  programs: [kafka.Kafka, org.apache.kafka.connect.cli.ConnectDistributed]
  images: [kafka, cp-kafka]
  versions: Kafka Connect has a heap of 2G by default
  docs: https://kafka.apache.org/documentation/#java
  options:
  - {name: KAFKA_HEAP_OPTS, script: true}
  memory: {name: -Xmx, follows: Fixed, default: 1G}

- name: ZooKeeper
  keeps: DataLogs
  verified: Checked
  source: zkEnv.sh, zkServer.sh and Bitnami's libzookeeper.sh
  runsOn: JVM
  programs: [org.apache.zookeeper.server.quorum.QuorumPeerMain]
  images: [zookeeper]
  docs: https://zookeeper.apache.org/doc/current/zookeeperAdmin.html
  options:
  - {name: SERVER_JVMFLAGS, script: true}
  - {name: JVMFLAGS, script: true}
  settings:
  - {name: ZOO_HEAP_SIZE, role: HeapMax, form: Variable, unit: 1Mi, script: true, images: [bitnami/zookeeper, bitnamilegacy/zookeeper]}
  memory: {name: ZK_SERVER_HEAP, role: HeapMax, form: Variable, unit: 1Mi, script: true, images: [zookeeper], follows: Fixed, default: "1000"}

- name: RabbitMQ
  keeps: Data
  verified: Run
  runsOn: Erlang VM
  programs: [rabbitmq-server, rabbit]
  images: [rabbitmq]
  file: {name: rabbitmq.conf, syntax: NAME = VALUE}
  versions: it does not always detect the memory limit; the default is 40% before 4.0
  docs: https://www.rabbitmq.com/docs/memory
  memory: {name: vm_memory_high_watermark.absolute, role: MemoryMax, atCap: Waits, form: Key, unit: 1, suffix: MiB, follows: NodeMemory, default: 60%, share: 60,
    risk: Publishers are blocked while usage is above the watermark.}
  atStart: {name: ERL_MAX_PORTS, follows: Fixed, default: "65536"}
  cpu: {name: +S, follows: Limit, default: a scheduler for each CPU, how: "set '+S VALUE:VALUE' in RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"}

- name: NATS
  verified: Run
  runsOn: Go
  programs: [nats-server]
  images: [nats]
  versions: JetStream's max_memory_store defaults to 75% of the node's memory, or of GOMEMLIMIT if that is lower
  docs: https://docs.nats.io/running-a-nats-service/configuration

- name: Mosquitto
  verified: Run
  programs: [mosquitto]
  images: [eclipse-mosquitto, mosquitto]
  file: {name: mosquitto.conf, syntax: NAME VALUE, only: true}
  docs: https://mosquitto.org/man/mosquitto-conf-5.html
  versions: memory_limit is no alternative, because at that cap the broker disconnects its publishers
  memory: {name: max_queued_messages, role: Buffer, form: Key, atCap: Evicts, follows: Fixed, default: "1000", zeroIsUnlimited: true, count: 1000,
    risk: Mosquitto drops further messages for a client whose queue is full.}

# Logs and metrics

- name: Prometheus
  keeps: Data
  verified: Run
  runsOn: Go
  programs: [prometheus]
  images: [prometheus]
  sizesItself: true
  docs: https://prometheus.io/docs/prometheus/latest/command-line/prometheus/
  growsWith: the number of series and, at startup, the write-ahead log
  memory: {name: GOMEMLIMIT, follows: Limit, default: 90%, since: "3"}
  cpu: {name: GOMAXPROCS, follows: Limit, since: "3"}

- name: node_exporter
  verified: Run
  runsOn: Go
  programs: [node_exporter]
  images: [node-exporter]
  docs: https://github.com/prometheus/node_exporter/blob/master/CHANGELOG.md
  cpu: {name: GOMAXPROCS, follows: Fixed, default: "1", since: "1.5"}

- name: Thanos
  verified: Checked
  source: cmd/thanos/config.go
  runsOn: Go
  programs: [thanos]
  images: [thanos]
  settings:
  - {name: --enable-auto-gomemlimit, role: DerivesHeap, form: Switch}
  docs: https://thanos.io/tip/components/store.md/

- name: VictoriaMetrics
  verified: Run
  runsOn: Go
  programs: [victoria-metrics, victoria-metrics-prod, vmstorage-prod, vmselect-prod, vminsert-prod, vmagent-prod]
  images: [victoria-metrics, vmstorage, vmselect, vminsert, vmagent]
  bounded: true
  docs: https://docs.victoriametrics.com/victoriametrics/#list-of-command-line-flags
  memory: {name: -memory.allowedPercent, role: MemoryMax, form: Key}

- name: OpenTelemetry Collector
  verified: Checked
  source: the README of its memory_limiter
  runsOn: Go
  programs: [otelcol, otelcol-contrib, otelcol-k8s]
  images: [opentelemetry-collector, opentelemetry-collector-contrib]
  versions: its documentation recommends the memory_limiter processor together with GOMEMLIMIT
  docs: https://github.com/open-telemetry/opentelemetry-collector/tree/main/processor/memorylimiterprocessor
  memory: {name: GOMEMLIMIT, follows: Unbounded, share: 80}

- name: Fluent Bit
  verified: Checked
  source: flb_input_chunk.c
  programs: [fluent-bit]
  images: [fluent-bit]
  file: {name: each input's configuration, syntax: NAME VALUE, only: true}
  versions: the official chart sets 5MB
  docs: https://docs.fluentbit.io/manual/administration/backpressure
  memory: {name: Mem_Buf_Limit, role: Buffer, atCap: Waits, form: Key, unit: 1, suffix: MB, follows: Unbounded, share: 20,
    risk: "An input pauses at Mem_Buf_Limit, and some inputs then lose records."}

- name: Fluentd
  verified: Checked
  source: buffer.rb and output.rb
  runsOn: Ruby
  programs: [fluentd]
  images: [fluentd]
  file: {name: each memory buffer's section, syntax: NAME VALUE, only: true}
  docs: https://docs.fluentd.org/configuration/buffer-section
  memory: {name: total_limit_size, role: Buffer, atCap: Refuses, form: Key, unit: 1, suffix: m, follows: Fixed, default: 512m, share: 25, risk: A full buffer rejects new records.}

- name: Vector
  verified: Checked
  source: cli.rs and the buffers' config.rs
  programs: [vector]
  images: [vector]
  docs: https://vector.dev/docs/reference/cli/
  memory: {name: buffer.max_events, role: Buffer, form: Key, follows: Fixed, default: "500", how: "lower buffer.max_events in each sink's configuration"}
  cpu: {name: VECTOR_THREADS, role: Threads, form: Variable, follows: Limit}

- name: Logstash
  verified: Checked
  source: JvmOptionsParser.java, environment.rb and Bitnami's liblogstash.sh
  runsOn: JVM
  programs: [org.logstash.Logstash]
  images: [logstash]
  file: {name: logstash.yml, syntax: "NAME: VALUE"}
  docs: https://www.elastic.co/docs/reference/logstash/jvm-settings
  options:
  - {name: LS_JAVA_OPTS, script: true}
  settings:
  - {name: LOGSTASH_HEAP_SIZE, role: HeapMax, form: Variable, unit: 1, suffix: m, script: true, images: [bitnami/logstash, bitnamilegacy/logstash]}
  memory: {name: -Xmx, follows: Fixed, default: 1g}
  cpu: {name: pipeline.workers, role: Threads, form: Key, default: one for each CPU}

# Application servers and job queues

- name: Gunicorn
  verified: Run
  runsOn: Python
  programs: [gunicorn]
  versions: WEB_CONCURRENCY replaces the default
  docs: https://gunicorn.org/configure
  memory: {name: --workers, follows: Fixed, default: "1"}
  cpu: {name: --workers, waits: true, follows: Fixed, default: "1"}

- name: Uvicorn
  verified: Run
  runsOn: Python
  programs: [uvicorn]
  versions: WEB_CONCURRENCY replaces the default
  docs: https://uvicorn.dev/settings/
  memory: {name: --workers, follows: Fixed, default: "1"}
  cpu: {name: --workers, follows: Fixed, default: "1"}

- name: uWSGI
  verified: Run
  runsOn: Python
  programs: [uwsgi]
  versions: some tables are sized by the open-file limit, which --max-fd sets
  docs: https://uwsgi-docs.readthedocs.io/en/latest/Options.html
  memory: {name: --processes, follows: Fixed, default: "1"}
  cpu: {name: --processes, waits: true, follows: Fixed, default: "1"}

- name: Celery
  verified: Run
  runsOn: Python
  programs: [celery, celeryd]
  docs: https://docs.celeryq.dev/en/stable/userguide/workers.html#concurrency
  memory: {name: --concurrency, follows: NodeCPUs}
  cpu: {name: --concurrency, follows: NodeCPUs}

- name: Puma
  verified: Run
  runsOn: Ruby
  programs: [puma]
  versions: WEB_CONCURRENCY replaces the default
  docs: https://github.com/puma/puma#cluster-mode
  memory: {name: --workers, follows: Fixed, default: "0"}
  cpu: {name: --workers, follows: Fixed, default: "0"}

- name: Sidekiq
  verified: Run
  runsOn: Ruby
  programs: [sidekiq]
  versions: RAILS_MAX_THREADS replaces the default
  docs: https://github.com/sidekiq/sidekiq/wiki/Advanced-Options#concurrency
  memory: {name: --concurrency, role: Threads, programs: [sidekiq], short: {sidekiq: -c}, follows: Fixed, default: "5"}

- name: PHP-FPM
  verified: Run
  runsOn: PHP
  programs: [php-fpm]
  images: [php-fpm]
  file: {name: the pool's configuration, syntax: NAME = VALUE, only: true}
  docs: https://www.php.net/manual/en/install.fpm.configuration.php
  settings:
  - {name: pm.max_children, role: Workers, form: Key, programs: [php-fpm], companions: [pm.max_spare_servers, pm.start_servers, pm.min_spare_servers]}
  - {name: pm.max_spare_servers, role: SpareWorkers, form: Key, programs: [php-fpm]}
  - {name: pm.start_servers, role: SpareWorkers, form: Key, programs: [php-fpm]}
  - {name: pm.min_spare_servers, role: SpareWorkers, form: Key, programs: [php-fpm]}
  memory: {name: pm.max_children, follows: Fixed, default: "5"}
  cpu: {name: pm.max_children, waits: true, follows: Fixed, default: "5"}

- name: Tomcat
  verified: Run
  runsOn: JVM
  programs: [org.apache.catalina.startup.Bootstrap]
  images: [tomcat]
  docs: https://tomcat.apache.org/tomcat-11.0-doc/RUNNING.txt

- name: Keycloak
  verified: Checked
  source: kc.sh
  runsOn: JVM
  images: [keycloak]
  versions: releases before 24 have a fixed heap of 512m and do not read JAVA_OPTS_KC_HEAP
  docs: https://www.keycloak.org/server/containers
  options:
  - {name: JAVA_OPTS_KC_HEAP, script: true, unless: [JAVA_OPTS]}
  - {name: JAVA_OPTS_APPEND, script: true}
  memory: {name: -Xmx, follows: Limit, default: 70%}

- name: Paketo buildpacks
  verified: Checked
  source: libjvm's memory_calculator.go
  runsOn: JVM
  logged: BuildpackSizedJVM
  sizesItself: true
  docs: https://paketo.io/docs/reference/java-reference/#memory-calculator
  memory: {name: -Xmx, follows: Limit}

# Model servers

- name: vLLM
  verified: Checked
  source: envs.py
  runsOn: Python
  programs: [vllm, VLLM]
  images: [vllm-openai, vllm-cpu-release-repo]
  docs: https://docs.vllm.ai/en/latest/getting_started/installation/cpu.html
  memory: {name: VLLM_CPU_KVCACHE_SPACE, role: Buffer, form: Key, how: "on the CPU backend, lower VLLM_CPU_KVCACHE_SPACE (GiB) in the container's env"}

- name: Ollama
  verified: Run
  source: api/types.go
  runsOn: Go
  programs: [ollama]
  images: [ollama]
  bounded: true
  docs: https://docs.ollama.com/faq
  memory: {name: OLLAMA_MAX_LOADED_MODELS, role: Buffer, form: Variable, follows: Fixed, default: "3"}
  cpu: {name: num_thread, role: Threads, verified: Checked, form: Key, how: set the model's num_thread option to VALUE}

- name: llama.cpp
  verified: Run
  programs: [llama-server]
  images: [llama.cpp]
  bounded: true
  argument: NAME VALUE
  docs: https://github.com/ggml-org/llama.cpp/tree/master/tools/server
  memory: {name: --ctx-size, role: Buffer, verified: Unchecked, programs: [llama-server], atCap: Refuses}
  cpu: {name: --threads}

- name: TorchServe
  verified: Checked
  source: ConfigManager.java
  runsOn: Python
  programs: [torchserve]
  images: [torchserve]
  file: {name: config.properties, syntax: NAME=VALUE}
  docs: https://docs.pytorch.org/serve/configuration.html
  memory: {name: default_workers_per_model, role: Workers, form: Key, follows: Limit, default: one for each GPU or CPU}

- name: TensorFlow Serving
  verified: Checked
  source: main.cc, server.cc and the official image's entrypoint
  programs: [tensorflow_model_server]
  images: [tensorflow/serving]
  docs: https://www.tensorflow.org/tfx/serving/performance
  cpu: {name: --tensorflow_intra_op_parallelism, role: Threads, form: Key}

- name: Triton
  verified: Checked
  source: command_line_parser.cc
  programs: [tritonserver]
  images: [tritonserver]
  docs: https://github.com/triton-inference-server/server/blob/main/src/command_line_parser.cc
  memory: {name: --pinned-memory-pool-byte-size, role: Buffer, form: Key, unit: 1, follows: Fixed, default: 256 MB with a GPU}

# Build and batch tools

- name: Spark
  verified: Checked
  source: BasicExecutorFeatureStep.scala and ResourceProfile.scala
  runsOn: JVM
  programs: [org.apache.spark.scheduler.cluster.k8s.KubernetesExecutorBackend, org.apache.spark.deploy.SparkSubmit]
  images: [spark]
  docs: https://spark.apache.org/docs/latest/configuration.html
  memory: {name: spark.executor.memory, role: MemoryMax, form: Key, follows: Fixed, default: 1g,
    how: "move memory from spark.executor.memory to spark.executor.memoryOverhead (spark.driver.* for the driver)"}

- name: Flink
  verified: Checked
  source: TaskManagerOptions.java
  runsOn: JVM
  programs: [org.apache.flink.runtime.taskexecutor.TaskManagerRunner, org.apache.flink.kubernetes.taskmanager.KubernetesTaskExecutorRunner]
  file: {name: config.yaml, syntax: "NAME: VALUE"}
  docs: https://nightlies.apache.org/flink/flink-docs-stable/docs/deployment/memory/mem_setup_tm/
  memory: {name: taskmanager.memory.process.size, role: MemoryMax, form: Key, unit: 1, suffix: m,
    how: "raise taskmanager.memory.jvm-overhead.fraction and jvm-overhead.max (in native mode, a lower taskmanager.memory.process.size lowers the limit too)"}

- name: Maven
  verified: Run
  runsOn: JVM
  programs: [org.codehaus.plexus.classworlds.launcher.Launcher, mvn]
  images: [maven]
  docs: https://maven.apache.org/configure.html
  options:
  - {name: MAVEN_OPTS, script: true}

- name: Argo CD repo server
  verified: Checked
  source: argocd_repo_server.go
  runsOn: Go
  programs: [argocd-repo-server]
  docs: https://argo-cd.readthedocs.io/en/stable/operator-manual/high_availability/
  memory: {name: --parallelismlimit, role: Connections, programs: [argocd-repo-server], atCap: Waits, zeroIsUnlimited: true, follows: Unbounded}

- name: rclone
  verified: Run
  runsOn: Go
  programs: [rclone]
  images: [rclone]
  versions: each transfer has a --buffer-size of 16Mi
  docs: https://rclone.org/docs/#transfers-int
  memory: {name: --transfers, role: Connections, programs: [rclone], atCap: Waits, follows: Fixed, default: "4"}

- name: restic
  verified: Run
  runsOn: Go
  programs: [restic]
  images: [restic]
  docs: https://restic.readthedocs.io/en/stable/047_tuning_backup_parameters.html

- name: make
  verified: Run
  programs: [make]
  spawns: true
  docs: https://www.gnu.org/software/make/manual/html_node/Parallel.html
  memory: {name: --jobs, follows: Fixed, default: "1"}
  cpu: {name: --jobs, follows: Fixed, default: "1"}

- name: Ninja
  verified: Run
  programs: [ninja]
  spawns: true
  argument: NAME VALUE
  versions: recent releases read the CPU limit
  docs: https://ninja-build.org/manual.html
  memory: {name: -j, role: Workers, form: Key, follows: Limit, default: the CPUs plus 2}
  cpu: {name: -j, follows: Limit, default: the CPUs plus 2}

- name: Cargo
  verified: Run
  programs: [cargo]
  spawns: true
  docs: https://doc.rust-lang.org/cargo/commands/cargo-build.html
  memory: {name: --jobs, default: one for each CPU}
  cpu: {name: --jobs, default: one for each CPU}

- name: FFmpeg
  verified: Run
  programs: [ffmpeg]
  images: [ffmpeg]
  argument: NAME VALUE
  docs: https://ffmpeg.org/ffmpeg-codecs.html
  memory: {name: -threads, role: Threads, default: auto}
  cpu: {name: -threads, default: auto, how: "put '-threads VALUE' before each input and each output"}

- name: sort
  verified: Run
  programs: [sort]
  bounded: true
  docs: https://www.gnu.org/software/coreutils/manual/html_node/sort-invocation.html
  memory: {name: --buffer-size, role: Buffer, atCap: Spills, programs: [sort], short: {sort: -S}, unit: 1Ki, suffix: M, follows: NodeMemory, share: 50}
  cpu: {name: --parallel, role: Threads, programs: [sort], default: "one for each CPU, up to 8"}

- name: xz
  verified: Run
  programs: [xz]
  versions: the default is 1 in 5.4 and earlier
  docs: https://tukaani.org/xz/man/xz.1.html
  memory: {name: --threads, default: one for each CPU}
  cpu: {name: --threads, default: one for each CPU}

- name: zstd
  verified: Run
  programs: [zstd]
  docs: https://github.com/facebook/zstd/blob/dev/programs/zstd.1.md
  cpu: {name: --threads}

- name: pigz
  verified: Run
  programs: [pigz]
  argument: NAME VALUE
  docs: https://zlib.net/pigz/pigz.pdf
  cpu: {name: --processes, role: Threads, programs: [pigz], short: {pigz: -p}, follows: NodeCPUs}
