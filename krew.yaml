# A template: `make dist` fills in the repository, version and checksums, and writes dist/noderes.yaml.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: noderes
spec:
  version: "${VERSION}"
  homepage: https://github.com/${GITHUB_REPOSITORY}
  shortDescription: Explain OOM kills, throttling, Karpenter blockers
  description: |
    Explains why a pod is OOMKilled, CPU throttled or rejected with
    TopologyAffinityError, and why Karpenter or Cluster Autoscaler does not
    scale down a node. It reads the cluster and the node's cgroup files,
    replays the rules of the kubelet and Karpenter, and prints the cause,
    the evidence and a fix. It never applies the fix.
  caveats: |
    To read a node's files, the plugin creates a short-lived debug pod with
    read-only host mounts, if your RBAC permissions allow it. Without them it
    reports what the API server knows. Nodes must use cgroup v2.
  platforms:
    - selector: {matchLabels: {os: darwin, arch: "amd64"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_darwin_amd64.tar.gz
      sha256: "${SHA256_darwin_amd64}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: darwin, arch: "arm64"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_darwin_arm64.tar.gz
      sha256: "${SHA256_darwin_arm64}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: linux, arch: "386"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_linux_386.tar.gz
      sha256: "${SHA256_linux_386}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: linux, arch: "amd64"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_linux_amd64.tar.gz
      sha256: "${SHA256_linux_amd64}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: linux, arch: "arm"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_linux_arm.tar.gz
      sha256: "${SHA256_linux_arm}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: linux, arch: "arm64"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_linux_arm64.tar.gz
      sha256: "${SHA256_linux_arm64}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: linux, arch: "ppc64le"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_linux_ppc64le.tar.gz
      sha256: "${SHA256_linux_ppc64le}"
      bin: kubectl-noderes
    - selector: {matchLabels: {os: windows, arch: "386"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_windows_386.zip
      sha256: "${SHA256_windows_386}"
      bin: kubectl-noderes.exe
    - selector: {matchLabels: {os: windows, arch: "amd64"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_windows_amd64.zip
      sha256: "${SHA256_windows_amd64}"
      bin: kubectl-noderes.exe
    - selector: {matchLabels: {os: windows, arch: "arm64"}}
      uri: https://github.com/${GITHUB_REPOSITORY}/releases/download/${VERSION}/kubectl-noderes_${VERSION}_windows_arm64.zip
      sha256: "${SHA256_windows_arm64}"
      bin: kubectl-noderes.exe
