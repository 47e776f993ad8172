package scripts

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The stand-in for goreleaser writes only the checksums, and whether it would clear the build cache. That for gh prints its arguments.
const (
	stubGoReleaser = `mkdir -p dist; echo "${SMALL_DISK:-false}" >cleared
for platform in linux_amd64 darwin_arm64; do printf '%064d  plugin_%s.tar.gz\n' 0 $platform; done >dist/checksums.txt`
	stubGH = `echo "gh $*"`
)

// releaser is a repository with the scripts of a release. Every other program is a stand-in.
type releaser struct {
	*testing.T
	dir string
}

func newReleaser(t *testing.T) releaser {
	t.Helper()
	r := releaser{t, t.TempDir()}
	for _, file := range []string{"hack/release", "hack/publish", "krew.yaml", ".goreleaser.yaml"} {
		write(t, filepath.Join(r.dir, file), read(t, filepath.Join(root, file)))
	}
	for file, body := range map[string]string{"goreleaser": stubGoReleaser, "syft": "", "gh": stubGH, "hack/notices": "", ".ci/run": `[ -z "$FAIL" ]`} {
		writeScript(t, filepath.Join(r.dir, file), body)
	}
	return r
}

func (r releaser) expect(line string, wantStatus int) string {
	r.Helper()
	cmd := exec.CommandContext(r.Context(), "bash", "-c", line)
	cmd.Dir = r.dir
	cmd.Env = []string{"PATH=" + r.dir + ":/usr/bin:/bin", "DATE=today", "LDFLAGS=-s", "ONLY=linux/amd64"}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != wantStatus {
		r.Fatalf("%s: %v, want status %d:\n%s", line, err, wantStatus, out)
	}
	return string(out)
}

func TestReleaseIsPublishedWhereItsManifestPoints(t *testing.T) {
	for variable, repository := range map[string]string{"": "noderes/kubectl-noderes", "example/plugin": "example/plugin"} {
		r := newReleaser(t)
		manifest := r.expect("GITHUB_REPOSITORY="+variable+" VERSION=v0.1.0-rc.1 hack/release && cat dist/noderes.yaml", 0)
		if strings.Count(manifest, "https://github.com/"+repository) != strings.Count(manifest, "https://") || strings.Contains(manifest, "${") {
			t.Errorf("not all addresses are in %s:\n%s", repository, manifest)
		}
		if out := r.expect("hack/publish dist v0.1.0-rc.1", 0); !strings.Contains(out, "--repo "+repository+" ") || !strings.Contains(out, "--prerelease") {
			t.Errorf("want a pre-release in %s: %s", repository, out)
		}
	}
}

func TestOnlyCheckedArchivesOfTheVersionArePublished(t *testing.T) {
	r := newReleaser(t)
	r.expect("VERSION=v0.1.0 hack/release", 0)
	if out := r.expect("hack/publish dist v0.2.0", 1) + r.expect("FAIL=true hack/publish dist v0.1.0", 1); strings.Contains(out, "gh release") {
		t.Errorf("the archives were uploaded: %s", out)
	}
	if out := r.expect("hack/publish dist v0.1.0", 0); !strings.Contains(out, "gh release create v0.1.0 ") || strings.Contains(out, "--prerelease") {
		t.Errorf("want a release: %s", out)
	}
}

func TestOnePlatformKeepsTheBuildCache(t *testing.T) {
	for only, want := range map[string]string{"linux/amd64": "false\n", "linux/amd64,darwin/arm64": "true\n"} {
		if got := newReleaser(t).expect("SMALL_DISK=true VERSION=v1.0.0 ONLY="+only+" hack/release && cat cleared", 0); got != want {
			t.Errorf("%s: the cache is cleared: %s", only, got)
		}
	}
}
