# Errors in a container's termination message.
- reason: DNSForwardingLoop
  pattern: 'plugin/loop'
  headline: 'CoreDNS forwards queries to itself'
  fix: 'List real DNS servers after forward in ConfigMap coredns, and delete the CoreDNS pods. The kubelet''s resolvConf names a local stub instead of /run/systemd/resolve/resolv.conf.'
  shortFix: 'fix the DNS upstream'
  confidence: 'likely'
  examples:
  - '[FATAL] plugin/loop: Loop (127.0.0.1:55953 -> :1053) detected for zone "."'
- reason: ExecFormatError
  pattern: 'exec format error'
  headline: 'the image is built for a different CPU architecture'
  fix: 'Build the image for the node''s architecture too, or select matching nodes with kubernetes.io/arch.'
  shortFix: 'build for the node''s CPU'
  confidence: 'likely'
  examples:
  - 'exec /app: exec format error'
- reason: InterpreterNotFound
  pattern: 'exec .*no such file or directory'
  headline: 'the image lacks the program''s interpreter or loader'
  fix: 'Add the shell named in the script''s first line, or the C library that the program was built for, to the image.'
  shortFix: 'fix the image'
  confidence: 'likely'
  examples:
  - 'exec /app.sh: no such file or directory'
- reason: LeaderElectionLost
  pattern: '(?i)leader ?election lost|lost (?:the )?(?:lease|lock)|failed to renew lease|stopped leading'
  headline: 'lost leader election because the API server timed out'
  fix: 'Check whether the API server and etcd were slow at that time. The program exits on purpose and is restarted.'
  shortFix: 'check the API server'
  confidence: 'likely'
  examples:
  - 'leaderelection lost'
- reason: Forbidden
  pattern: 'User \\?"system:serviceaccount:([^:"]{1,63}):([^:"\\]{1,63})\\?" cannot (\w{1,20}) resource \\?"([^"\\]{1,40})'
  headline: 'RBAC denies the service account $3 $4'
  fix: 'Grant service account $2 in namespace $1 that permission. Reapply the roles from the same version of its chart or operator.'
  shortFix: 'grant the RBAC permission'
  confidence: 'likely'
  examples:
  - 'pods is forbidden: User "system:serviceaccount:shop:web" cannot list resource "pods" in API group ""'
- reason: APINotServed
  pattern: 'no matches for kind|could not find the requested resource|failed to get API group resources'
  headline: 'the cluster does not serve an API that the program needs'
  fix: 'Install the program''s CustomResourceDefinitions, or use a version that supports this Kubernetes release.'
  shortFix: 'install its CRDs'
  confidence: 'likely'
  examples:
  - 'no matches for kind "Certificate" in version "cert-manager.io/v1"'
- reason: AuthenticationFailed
  pattern: '(?i)password authentication failed|access denied for user|\bNOAUTH\b|\bWRONGPASS\b|authentication failed|ACCESS_REFUSED'
  headline: 'the server rejected the program''s password'
  fix: 'Compare the password in the Secret with the server''s. Databases keep their initial password in the volume, even after the Secret changes.'
  shortFix: 'check the password'
  confidence: 'likely'
  examples:
  - 'FATAL: password authentication failed for user "web"'
- reason: IncompatibleDataVersion
  pattern: '(?i)database files are incompatible|data (?:files|directory) \S* ?(?:is|are) (?:incompatible|from)|incompatible featureCompatibilityVersion'
  headline: 'the data is from a different database version'
  fix: 'Roll back to the image version that wrote the data, then follow the database''s upgrade procedure.'
  shortFix: 'restore the old version'
  confidence: 'likely'
  examples:
  - 'FATAL: database files are incompatible with server'
- reason: DataDirectoryNotEmpty
  pattern: 'exists but is not empty|lost\+found'
  headline: 'the data directory is not empty and has no database'
  fix: 'Store the data in a subdirectory of the mount (PGDATA, or subPath in the volumeMount). A new disk contains lost+found.'
  shortFix: 'use a subdirectory'
  confidence: 'likely'
  examples:
  - 'initdb: error: directory "/var/lib/postgresql/data" exists but is not empty'
- reason: AddressInUse
  pattern: '(?i)address already in use'
  headline: 'the port is already in use'
  fix: 'Use a different port. Another process in the pod, or on the node with hostNetwork, already listens on this one.'
  shortFix: 'use another port'
  confidence: 'likely'
  examples:
  - 'listen tcp :80: bind: address already in use'
- reason: PrivilegedPort
  pattern: '(?i):[0-9]{2,3}:? (?:bind: permission denied|failed \(13)'
  headline: 'not permitted to listen on a port below 1024'
  fix: 'Listen on a higher port and update the Service''s targetPort, or add the NET_BIND_SERVICE capability.'
  shortFix: 'use a port above 1023'
  confidence: 'likely'
  examples:
  - 'listen tcp :80: bind: permission denied'
- reason: HostNotFound
  pattern: '(?i)could not translate host name|name resolution|no such host|host not found|\bENOTFOUND\b|EAI_AGAIN|name or service not known|UnknownHost|getaddrinfo'
  headline: 'the hostname of a dependency does not resolve'
  fix: 'Check that the Service exists, and add its namespace to the hostname if it is in another one. Otherwise check that CoreDNS is running.'
  shortFix: 'check the Service name'
  confidence: 'likely'
  examples:
  - 'host not found in upstream "api"'
- reason: RequestDenied
  pattern: '(?i)status ?code\W{0,3}40[13]\b|\b40[13] (?:forbidden|unauthorized)'
  headline: 'a server denied the program''s request'
  fix: 'Check that the account or key that the program uses is still valid and has the required permissions.'
  shortFix: 'check the credentials'
  confidence: 'likely'
  examples:
  - 'Failed to fetch /opt/conf/a.yml. statusCode=403'
- reason: UntrustedCertificate
  pattern: '(?i)x509: |certificate verify failed|PKIX path'
  headline: 'a server''s TLS certificate is not trusted'
  fix: 'Add the CA certificate that signed the server''s certificate, or renew the server''s certificate.'
  shortFix: 'add the CA certificate'
  confidence: 'likely'
  examples:
  - 'x509: certificate signed by unknown authority'
- reason: DependencyUnreachable
  pattern: '(?i)connection refused|i/o timeout|could not connect|unable to connect|ECONNREFUSED|ETIMEDOUT|connection timed out|no route to host'
  headline: 'a dependency is unreachable'
  fix: 'Check that the server named in the message is running and that its address is correct.'
  shortFix: 'check the dependency'
  confidence: 'likely'
  examples:
  - 'dial tcp 192.0.2.1:5432: connect: connection refused'
- reason: RuntimeTooOld
  pattern: 'UnsupportedClassVersionError|GLIBC\S* not found'
  headline: 'the image''s runtime is too old for the program'
  fix: 'Build the program on the image that it runs in, or use a newer base image.'
  shortFix: 'fix the image'
  confidence: 'likely'
  examples:
  - 'java.lang.UnsupportedClassVersionError: a/Main'
- reason: ModuleNotFound
  pattern: 'No module named|Cannot find module|ClassNotFound|NoClassDefFound|Could not find or load main class|Unable to access jarfile|loading shared libraries'
  headline: 'a module or library is missing from the image'
  fix: 'Add the file named in the message to the image. If the image has it, check whether a volume mount hides it.'
  shortFix: 'fix the image'
  confidence: 'likely'
  examples:
  - 'ModuleNotFoundError: No module named ''flask'''
- reason: UnknownArgument
  pattern: '(?i)flag provided but not defined|unknown (?:shorthand )?flag|unrecognized (?:option|argument)|unknown option|invalid option'
  headline: 'the program does not recognize an argument'
  fix: 'Correct args in the pod template or the chart values to match this image version.'
  shortFix: 'correct the args'
  confidence: 'likely'
  examples:
  - 'flag provided but not defined: -port'
- reason: PermissionDenied
  pattern: '(?i)permission denied|operation not permitted|read-only file system|EACCES'
  headline: 'permission denied for a file or an operation'
  fix: 'Check the container''s user (runAsUser, fsGroup) against the owner of the file named in the message.'
  shortFix: 'check runAsUser, fsGroup'
  confidence: 'likely'
  examples:
  - 'open /data/x: permission denied'
- reason: SettingMissing
  pattern: '(?i)(?:is|are) not (?:set|specified|defined)\b|must be set|is required|missing required|KeyError: ''[A-Z_]+'''
  headline: 'a required setting is missing'
  fix: 'Add the environment variable or argument named in the message to the pod template.'
  shortFix: 'add the missing setting'
  confidence: 'likely'
  examples:
  - 'DATABASE_URL is not set'
- reason: DataLocked
  pattern: '(?i)could not lock|lock file|already locked|another (?:process|instance)'
  headline: 'the data is locked by another or an earlier process'
  fix: 'Use strategy Recreate so that the old pod exits before the new one starts. If no old pod exists, delete the lock named in the message.'
  shortFix: 'release the lock'
  confidence: 'likely'
  examples:
  - 'could not lock config file'
- reason: InvalidConfiguration
  pattern: '(?i)\byaml: |invalid character|parse error|syntax ?error|unexpected token|\[emerg\]|invalid config|failed to (?:parse|load) config|unmarshal'
  headline: 'the program''s configuration is invalid'
  fix: 'Correct the setting named in the message, in the ConfigMap or the arguments, then recreate the pod.'
  shortFix: 'correct the configuration'
  confidence: 'likely'
  examples:
  - 'yaml: line 3: mapping values are not allowed'
- reason: FileNotFound
  pattern: '(?i)no such file or directory|ENOENT|FileNotFound'
  headline: 'a required file is missing'
  fix: 'Check that the volume with the file is mounted at the expected path and contains that key.'
  shortFix: 'check the volume mounts'
  confidence: 'likely'
  examples:
  - 'open /etc/app.conf: no such file or directory'
- reason: Panic
  pattern: 'panic: |goroutine [0-9]+ \[|Segmentation fault'
  headline: 'the program crashed because of a bug'
  fix: 'Use a different image version, or report the log to the image''s maintainers.'
  shortFix: 'use another image version'
  confidence: 'likely'
  examples:
  - 'panic: runtime error: index out of range'
