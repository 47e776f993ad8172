#!/usr/bin/env bash
# Usage: .ci/tools.sh DIRECTORY TOOL...
# Installs the tools of .ci/checks that are not on the PATH: from conda-forge into DIRECTORY/bin, and as root from Debian.
# The versions from conda-forge are fixed, so that a new release of a tool cannot stop one of the plugin.
# If an installation fails, so does the check that needs the program.
set -uo pipefail
tools=$1
shift
mkdir -p "$tools/bin"

has() { command -v "$1" >/dev/null; }

needs_debian() { ! has "$1" && ((EUID == 0)) && has apt-get; }

# debian PROGRAM [PACKAGE...]
debian() {
	needs_debian "$1" || return 0
	(($# == 1)) || shift
	apt-get update -qq && apt-get install -qq -y --no-install-recommends "$@" >/dev/null
}

# conda PROGRAM PACKAGE [ITS NAME IN THE PACKAGE]
conda() {
	! has "$1" && has micromamba || return 0
	micromamba create -q -y -p "$tools/$1" -c conda-forge "$2" >/dev/null || return 0
	# Not a link: PowerShell's launcher looks for its files beside the path that it was called by.
	printf '#!/bin/sh\nexec "%s" "$@"\n' "$tools/$1/bin/${3:-$1}" >"$tools/bin/$1"
	chmod +x "$tools/bin/$1"
}

# unpack PROGRAM: for a package of Debian whose installation would start a server.
unpack() (
	needs_debian "$1" || return 0
	mkdir -p "$tools/$1" && cd "$tools/$1" && rm -f ./*.deb &&
		apt-get update -qq && apt-get download -qq "$1" && dpkg -x ./*.deb . && ln -sf "$tools/$1/usr/bin/$1" "$tools/bin/$1"
)

provide() {
	local tool
	for tool; do
		case $tool in
		-) ;;
		# What reads printed commands, formats and settings.
		clients) provide kubectl helm jq patch ;;
		shells) provide zsh pwsh busybox ;;
		runtimes) provide java node ;;
		busybox | chromium | jq | patch | zsh) debian "$tool" ;;
		actionlint) conda actionlint actionlint=1.7.12 ;;
		goreleaser) conda goreleaser goreleaser=2.11.2 ;;
		syft) conda syft syft=1.44.0 ;;
		helm) conda helm kubernetes-helm=4.2.0 ;;
		helm3) conda helm3 kubernetes-helm=3.19.0 helm ;;
		java) debian java default-jre-headless ;;
		node) conda node nodejs=26.10.0 ;;
		npm) provide node && conda npm nodejs=26.10.0 ;;
		pwsh) conda pwsh powershell=7.6.6 ;;
		qemu-aarch64) debian qemu-aarch64 qemu-user ;;
		victoria-metrics) unpack victoria-metrics ;;
		argocd)
			conda argocd argocd-cli=3.4.3
			conda kustomize kustomize
			debian redis-server
			debian ip iproute2
			;;
		kubectl)
			conda kubectl kubernetes-client=1.34.3
			has kubectl || go build -C test/kubectl -o "$tools/bin/kubectl" .
			;;
		wine)
			debian wine wine wine64
			debian x86_64-w64-mingw32-ld binutils-mingw-w64-x86-64
			debian unzip
			;;
		*)
			echo "error: unknown tool \"$tool\"" >&2
			exit 2
			;;
		esac
	done
	return 0
}

provide "$@"
