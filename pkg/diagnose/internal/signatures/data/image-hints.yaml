# Common causes for well-known images, offered as hints only. The input is the image's name and the exit code, or "probe".
- reason: CoreDNS
  pattern: '(?:coredns).* 1$'
  fix: 'If the log mentions plugin/loop, CoreDNS forwards to itself: list real DNS servers after forward in ConfigMap coredns. The kubelet''s resolvConf then names a local stub instead of /run/systemd/resolve/resolv.conf.'
  examples:
  - 'coredns 1'
- reason: Elasticsearch
  pattern: '(?:elasticsearch|opensearch|sonarqube).* 78$'
  fix: 'Usually the node''s vm.max_map_count is too low: set it to 262144 with sysctl or a privileged init container.'
  examples:
  - 'elasticsearch 78'
- reason: MongoDB
  pattern: '(?:mongo).* 62$'
  fix: 'Exit code 62 means that the data is from another version: roll back to the image that wrote it, then upgrade one version at a time.'
  examples:
  - 'mongo 62'
- reason: PostgreSQL
  pattern: '(?:postgres).* 1$'
  fix: 'Common causes: POSTGRES_PASSWORD is not set, the data is from another version, or a new disk contains lost+found (set PGDATA to a subdirectory).'
  examples:
  - 'postgres 1'
- reason: MySQL
  pattern: '(?:mysql|mariadb).* 1$'
  fix: 'Common causes: MYSQL_ROOT_PASSWORD is not set, or the data is from a newer version.'
  examples:
  - 'mysql 1'
- reason: Nginx
  pattern: '(?:nginx).* 1$'
  fix: 'Common causes: an upstream hostname does not resolve, or nginx runs as non-root (use nginxinc/nginx-unprivileged).'
  examples:
  - 'nginx 1'
- reason: VolumeOwner
  pattern: '(?:grafana|prometheus|alertmanager|jenkins|loki).* [0-9]+$'
  fix: 'Often the volume is not writable: set fsGroup in the pod''s securityContext to the group that the image runs as.'
  examples:
  - 'grafana 1'
- reason: APIServer
  pattern: '(?:kube-apiserver).* 1$'
  fix: 'Usually etcd is unreachable: check that it is running (crictl ps -a on the node).'
  examples:
  - 'kube-apiserver 1'
- reason: Flannel
  pattern: '(?:flannel).* 1$'
  fix: 'If the node has no pod CIDR, create the cluster with --pod-network-cidr set to the network in Flannel''s ConfigMap.'
  examples:
  - 'flannel 1'
- reason: Kafka
  pattern: '(?:kafka|zookeeper).* 1$'
  fix: 'Common causes: a new disk contains lost+found, or the data has another cluster ID. Store the data in a subdirectory of the mount.'
  examples:
  - 'kafka 1'
- reason: MetricsServer
  pattern: '(?:metrics-server).* probe$'
  fix: 'Common causes: the kubelets'' certificates are not trusted, or port 10250 on the nodes is unreachable.'
  examples:
  - 'metrics-server probe'
