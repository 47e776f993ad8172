# Lines of a termination message that name an exhausted resource. Specific patterns precede general ones.
- reason: GPUOutOfMemory
  pattern: '(?im)CUDA (error: )?out of memory|torch\.(cuda\.)?OutOfMemoryError|CUBLAS_STATUS_ALLOC_FAILED|CUDNN_STATUS_ALLOC_FAILED|hipErrorOutOfMemory'
  headline: 'the GPU ran out of memory'
  fix: 'Reduce GPU memory usage, for example the batch size, or use a larger GPU. limits.memory does not apply to GPU memory.'
  shortFix: 'use less GPU memory'
  examples:
  - 'RuntimeError: CUDA out of memory.'
- reason: SharedMemoryFull
  pattern: '(?im)killed by signal: Bus error|insufficient shared memory \(shm\)|could not resize shared memory segment|no space left in shared memory'
  headline: '/dev/shm was full'
  fix: 'Mount an emptyDir with medium: Memory at /dev/shm, which is 64Mi by default. Its contents count against limits.memory.'
  shortFix: 'enlarge /dev/shm'
  examples:
  - 'ERROR:  could not resize shared memory segment "/PostgreSQL.18" to 8388608 bytes: No space left on device'
- reason: InotifyWatchLimit
  pattern: '(?im)file watchers reached|inotify watches|inotify_add_watch.*no space left'
  headline: 'the node''s inotify watch limit was reached'
  fix: 'Raise fs.inotify.max_user_watches on the node. All pods on the node share that limit.'
  shortFix: 'raise the inotify limit'
  examples:
  - 'Error: ENOSPC: System limit for number of file watchers reached, watch ''/app'''
- reason: InotifyInstanceLimit
  pattern: '(?im)number of inotify instances|inotify_init.*too many open files|(fs ?notify|inotify|watcher).*too many open files'
  headline: 'the node''s inotify instance limit was reached'
  fix: 'Raise fs.inotify.max_user_instances on the node, for example to 8192. Pods that run as the same user share that limit, 128 by default.'
  shortFix: 'raise the inotify limit'
  examples:
  - 'failed to create fsnotify watcher: too many open files'
- reason: MaxMapCountTooLow
  pattern: '(?im)vm\.max_map_count.* too low'
  headline: 'the node''s vm.max_map_count is too low'
  fix: 'Set vm.max_map_count to 262144, in the node''s configuration or with a privileged init container.'
  shortFix: 'raise vm.max_map_count'
  examples:
  - '[1]: max virtual memory areas vm.max_map_count [65530] is too low, increase to at least [262144]'
- reason: TooManyOpenFiles
  pattern: '(?im)too many open files|max file descriptors .* too low'
  headline: 'too many open files'
  fix: 'Check for leaked files or connections. If the program needs that many, raise LimitNOFILE in the container runtime''s systemd unit.'
  shortFix: 'look for leaked files'
  examples:
  - 'accept4: too many open files'
- reason: MemoryLockDenied
  pattern: '(?im)failed to lock memory|mlock(all)?\b.*(failed|cannot allocate|not permitted)|RLIMIT_MEMLOCK'
  headline: 'the program is not permitted to lock memory'
  fix: 'Add the IPC_LOCK capability, or disable memory locking in the program (disable_mlock, bootstrap.memory_lock).'
  shortFix: 'add capability IPC_LOCK'
  examples:
  - 'Failed to lock memory: cannot allocate memory'
- reason: OvercommitDenied
  pattern: '(?im)save in background: fork: cannot allocate memory'
  headline: 'the node''s overcommit policy prevented a fork'
  fix: 'Set vm.overcommit_memory to 1 on the node, as Redis recommends.'
  shortFix: 'set vm.overcommit_memory'
  examples:
  - 'Can''t save in background: fork: Cannot allocate memory'
- reason: SharedMemoryDenied
  pattern: '(?im)could not map anonymous shared memory'
  headline: 'the configured shared memory could not be allocated'
  fix: 'Lower shared_buffers, or set huge_pages = off. PostgreSQL uses huge pages if the node has them, but the pod gets none without limits.hugepages-2Mi.'
  shortFix: 'lower shared_buffers'
  examples:
  - 'FATAL:  could not map anonymous shared memory: Cannot allocate memory'
- reason: DiskQuotaExceeded
  pattern: '(?im)disk quota exceeded'
  headline: 'a volume''s disk quota was exceeded'
  fix: 'Delete files from the volume, or raise its quota.'
  shortFix: 'raise the volume''s quota'
  examples:
  - 'write /data/wal: disk quota exceeded'
- reason: ThreadLimit
  pattern: '(?im)unable to create (new )?native thread|failed to create new OS thread|pthread_create(\(\))? failed|can''t start new thread|can''t create thread|failed to (create|spawn) (poll )?thread|BlockingIOError: \[Errno 11\]|can''t fork|cannot fork|spawn \S+ EAGAIN|(fork|thread|spawn|clone)\b.*resource temporarily unavailable'
  headline: 'the program could not create a thread'
  fix: 'Compare the program''s thread count with the PID limit: the kubelet''s podPidsLimit or the container runtime''s limit.'
  shortFix: 'check the PID limit'
  examples:
  - 'can''t create Thread: Resource temporarily unavailable (ThreadError)'
  - 'java.lang.OutOfMemoryError: unable to create native thread: possibly out of memory or process/resource limits reached'
  - 'nginx: [alert] fork() failed while spawning "worker process" (11: Resource temporarily unavailable)'
- reason: NoSpaceLeft
  pattern: '(?im)no space left on device|\bENOSPC\b'
  headline: 'a disk or volume ran out of space'
  fix: 'Run df -h and df -i in the container to find the full filesystem. Expand that volume, or free space on the node''s disk.'
  shortFix: 'enlarge the volume'
  examples:
  - 'write /data/wal: no space left on device'
- reason: JVMMetaspaceFull
  pattern: '(?im)OutOfMemoryError: (Metaspace|PermGen space|Compressed class space)'
  headline: 'the JVM ran out of Metaspace'
  fix: 'Raise or remove -XX:MaxMetaspaceSize. If Metaspace fills again, look for a class loader leak.'
  shortFix: 'raise the JVM''s Metaspace'
  examples:
  - 'java.lang.OutOfMemoryError: Metaspace'
- reason: JVMDirectMemoryFull
  pattern: '(?im)OutOfMemoryError: .*direct (buffer )?memory'
  headline: 'the JVM ran out of direct buffer memory'
  fix: 'Raise -XX:MaxDirectMemorySize, which defaults to the heap size, and raise limits.memory to match.'
  shortFix: 'raise JVM direct memory'
  examples:
  - 'java.lang.OutOfMemoryError: Cannot reserve 16777216 bytes of direct buffer memory (allocated: 519045120, limit: 536870912)'
- reason: JVMArrayTooLarge
  pattern: '(?im)OutOfMemoryError: Requested array size'
  headline: 'the requested array size exceeds the JVM''s limit'
  fix: 'Check the log for the data that the program was loading. No memory setting fixes this.'
  shortFix: 'check the log'
  examples:
  - 'java.lang.OutOfMemoryError: Requested array size exceeds VM limit'
- reason: JVMHeapFull
  pattern: '(?im)java\.lang\.OutOfMemoryError|GC overhead limit exceeded'
  headline: 'the JVM ran out of heap space'
  fix: 'Raise -Xmx or -XX:MaxRAMPercentage. Also raise limits.memory if too little remains for off-heap memory.'
  shortFix: 'raise the JVM''s heap'
  examples:
  - 'Terminating due to java.lang.OutOfMemoryError: Java heap space'
- reason: JVMHeapSettingsInvalid
  pattern: '(?im)initial heap size set to a larger value|incompatible (minimum|initial) and maximum heap|too small (maximum|initial) heap|invalid (maximum|initial) heap size'
  headline: 'the JVM''s initial heap size exceeds its maximum'
  fix: 'Set -Xms no higher than -Xmx. A maximum set as a percentage of a small memory limit can also be below -Xms.'
  shortFix: 'correct -Xms and -Xmx'
  examples:
  - 'Initial heap size set to a larger value than the maximum heap size'
- reason: JVMCannotReserveMemory
  pattern: '(?im)could not reserve enough space for|insufficient memory for the Java Runtime|native memory allocation \(\w+\) failed'
  headline: 'the JVM could not allocate its configured memory'
  fix: 'Lower -Xms and -Xmx to fit limits.memory and the node''s memory.'
  shortFix: 'lower the JVM''s heap'
  examples:
  - 'Could not reserve enough space for 4194304KB object heap'
- reason: NodeJSHeapFull
  pattern: '(?im)JavaScript heap out of memory|node::OOMErrorHandler'
  headline: 'Node.js reached its heap limit'
  fix: 'Raise --max-old-space-size (MiB, in NODE_OPTIONS). Also raise limits.memory if too little remains for off-heap memory.'
  shortFix: 'raise max-old-space-size'
  examples:
  - 'FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory'
- reason: GoMemLimitMalformed
  pattern: 'fatal error: malformed GOMEMLIMIT'
  headline: 'Go rejected the value of GOMEMLIMIT'
  fix: 'Write GOMEMLIMIT as a whole number with B, KiB, MiB or GiB, such as 400MiB. Go does not accept Mi or M.'
  shortFix: 'correct GOMEMLIMIT'
  examples:
  - 'fatal error: malformed GOMEMLIMIT; see `go doc runtime/debug.SetMemoryLimit`'
- reason: PHPMemoryLimit
  pattern: '(?im)allowed memory size (of \d+ bytes )?exhausted'
  headline: 'PHP reached its memory_limit'
  fix: 'Raise memory_limit in the PHP configuration, and keep it below limits.memory.'
  shortFix: 'raise PHP''s memory_limit'
  examples:
  - 'PHP Fatal error:  Allowed memory size of 134217728 bytes exhausted (tried to allocate 20480 bytes)'
- reason: DotNetHeapFull
  pattern: '(?im)System\.OutOfMemoryException|GC heap initialization failed|HRESULT: 0x8007000E'
  headline: '.NET reached its heap limit'
  fix: 'Raise limits.memory, of which .NET uses 75% for its heap, or raise DOTNET_GCHeapHardLimit if it is set.'
  shortFix: 'raise limits.memory'
  examples:
  - 'Unhandled exception. System.OutOfMemoryException: Exception of type ''System.OutOfMemoryException'' was thrown.'
- reason: DotNetOutOfMemory
  pattern: '(?m)^Out of memory\.$'
  headline: 'the program ran out of memory and aborted'
  fix: 'If it is a .NET program, raise limits.memory, of which it uses 75% for its heap. Otherwise check the log for the allocation that failed.'
  shortFix: 'check the heap limit'
  examples:
  - 'Out of memory.'
- reason: RedisMaxMemory
  pattern: 'OOM command not allowed when used memory'
  headline: 'a Redis server at its maxmemory rejected a write'
  fix: 'Raise maxmemory of that server together with its memory limit, or give it an eviction policy if it is a cache. This container''s limit is not the cause.'
  shortFix: 'check the Redis server'
  examples:
  - 'OOM command not allowed when used memory > ''maxmemory''.'
- reason: ChildKilled
  pattern: '(?im)signal: killed|sent SIGKILL|exited on signal 9|signal 9\b|(killed|terminated|died)\b.{0,20}\bSIGKILL|killed by signal: killed|killed signal terminated program|(exit|exited|error|errno)( with)?( status| code| with code)?:? 137\b|^\S+: line \d+: +\d+ killed\b|process in the process pool was terminated abruptly'
  headline: 'a child process was killed, most likely by the OOM killer'
  fix: 'Check the node''s kernel log for an OOM kill at the container''s limit. If there is one, raise limits.memory.'
  shortFix: 'raise limits.memory'
  examples:
  - '[ERROR] Worker (pid:23) was sent SIGKILL! Perhaps out of memory?'
  - 'npm ERR! errno 137'
  - '/entrypoint.sh: line 12:    17 Killed                  python train.py'
  - 'subprocess.CalledProcessError: Command ''x'' died with <Signals.SIGKILL: 9>.'
  - 'signal: killed'
- reason: AllocationFailed
  pattern: '(?im)runtime: (out of memory|cannot allocate memory)|std::bad_alloc|\bMemoryError\b|NoMemoryError|cannot allocate memory|memory allocation of \d+ bytes failed'
  headline: 'a memory allocation failed, but not at a pod limit'
  fix: 'Check the log for the allocation size, and check ulimit -v and vm.overcommit_memory=2. Reaching limits.memory would have caused an OOM kill instead.'
  shortFix: 'check the log'
  examples:
  - 'memory allocation of 5368709120 bytes failed'
  - 'MemoryError'
- reason: OutOfMemory
  pattern: '(?m)^out of memory$'
  headline: 'the program reported that it ran out of memory'
  fix: 'Check the log for the allocation that failed. If the program has a memory cap of its own, raise it together with limits.memory.'
  shortFix: 'check the log'
  examples:
  - 'out of memory'
