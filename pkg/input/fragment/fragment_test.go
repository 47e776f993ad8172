package fragment_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
)

const statusYAML = `status:
  containerStatuses:
  - image: example.com/app:1
    lastState:
      terminated:
        exitCode: 137
        finishedAt: "2026-01-05T10:10:30Z"
        reason: OOMKilled
        startedAt: "2026-01-05T10:10:00Z"
    name: app
    restartCount: 4
    state:
      running:
        startedAt: "2026-01-05T10:10:45Z"
  phase: Running
`

const statusJSON = `{
  "containerStatuses": [
    {
      "lastState": {
        "terminated": {
          "exitCode": 137,
          "reason": "OOMKilled"
        }
      },
      "name": "app",
      "restartCount": 4
    }
  ],
  "phase": "Running"
}
`

func anyQuantity([]byte) error { return nil }

func TestEveryCutOfAStatusKeepsItsKill(t *testing.T) {
	for _, text := range []string{statusYAML, statusJSON} {
		lines := slices.Collect(strings.Lines(text))
		kill := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "OOMKilled") })
		for from := range kill + 1 {
			for to := kill + 1; to <= len(lines); to++ {
				var s fragment.Set
				cut := strings.Join(lines[from:to], "")
				if err := s.AddYAML(cut, anyQuantity); err != nil || len(s.Pods) != 1 || len(s.Pods[0].Status.ContainerStatuses) != 1 {
					t.Errorf("%v, %d pods in\n%s", err, len(s.Pods), cut)
					continue
				}
				pod := &s.Pods[0]
				status := pod.Status.ContainerStatuses[0]
				if end := status.LastTerminationState.Terminated; end == nil || end.Reason != "OOMKilled" {
					t.Errorf("no kill in\n%s", cut)
				}
				if !fragment.Unseen(&pod.ObjectMeta, fragment.Limits(status.Name)) || fragment.Unseen(&pod.ObjectMeta, fragment.ExitCode(status.Name)) == strings.Contains(cut, "137") {
					t.Errorf("unseen %v in\n%s", pod.Annotations, cut)
				}
			}
		}
	}
}

func FuzzAddYAML(f *testing.F) {
	f.Add(statusYAML)
	f.Add(statusJSON)
	f.Fuzz(func(t *testing.T, text string) {
		var s fragment.Set
		_ = s.AddYAML(text, func(json []byte) error { // the real check is that of snapshots
			if longExponent.Match(json) {
				return strconv.ErrRange
			}
			return nil
		})
		s.AddLines(text)
		for _, pod := range s.Pods {
			if pod.Name == "" || len(pod.Spec.Containers) == 0 {
				t.Errorf("pod %q has %d containers", pod.Name, len(pod.Spec.Containers))
			}
		}
	})
}

var longExponent = regexp.MustCompile(`[eE][+-]?[0-9]{3}`)
