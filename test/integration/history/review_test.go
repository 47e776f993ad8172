package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

const reviewedNamespace = "reviewed"

// reviewed are three days of workloads that usually use 200m and 324Mi. An earlier pod of web started with 2 CPUs and 1600Mi. killed was
// OOMKilled, slow is throttled, and the CronJob report uses one CPU for three minutes in every six hours.
func (s *stored) reviewed() []past.Series {
	usual := past.Life{Start: s.ago(80), Use: past.Always(0.2), Anon: past.Held(324 * mebi)}
	pod := func(name string, cpuLimit float64, lives ...past.Life) past.Pod {
		return past.Pod{Namespace: reviewedNamespace, Name: name, UID: name, Node: "n1", Began: lives[0].Start, Gone: lives[len(lives)-1].End,
			Containers: []past.Container{{Name: "app", CPULimit: cpuLimit, Lives: lives}}}
	}
	before := usual
	before.End = s.ago(30)
	before.Reason = "OOMKilled"
	after := usual
	after.Start = s.ago(30)
	slow := usual
	slow.Throttled = past.Always(0.3)
	started := past.Life{Start: s.ago(50), End: s.ago(49), Reason: "Completed",
		Use: func(at time.Time) float64 { return map[bool]float64{true: 2, false: 0.2}[at.Before(s.ago(49.9))] },
		Anon: func(age time.Duration) float64 {
			return map[bool]float64{true: 1600, false: 324}[age < 2*time.Minute] * mebi
		}}
	world := past.World{Every: time.Minute, Pods: []past.Pod{
		pod("web-5d4f8b7c9-bbbbb", 0, usual), pod("web-7c9f8b5d4-ccccc", 0, started), pod("killed-5d4f8b7c9-bbbbb", 0, before, after), pod("slow-5d4f8b7c9-bbbbb", 8, slow),
	}}
	for hours := 3.0; hours < 80; hours += 6 {
		run := past.Life{Start: s.ago(hours), End: s.ago(hours - 0.05), Reason: "Completed", Use: past.Always(1), Anon: past.Held(324 * mebi)}
		world.Pods = append(world.Pods, pod(fmt.Sprintf("report-%d-bbbbb", run.Start.Unix()/60), 0, run))
	}
	kept := []string{prometheus.CPUSeconds, prometheus.WorkingSet, prometheus.Periods, prometheus.ThrottledPeriods, prometheus.LastReason}
	return slices.DeleteFunc(world.Scrape(s.ago(80), s.now), func(series past.Series) bool { return !slices.Contains(kept, series.Labels["__name__"]) })
}

// createReviewed creates the workloads without pods, each with requests of 4 CPUs and 8Gi.
func createReviewed(t *testing.T) {
	t.Helper()
	client := admin(t)
	create := metav1.CreateOptions{}
	must[*corev1.Namespace](t)(client.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{Name: reviewedNamespace}, create))
	template := func(name string) corev1.PodTemplateSpec {
		requests := corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("8Gi")}
		return corev1.PodTemplateSpec{Labels: map[string]string{"app": name},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app", Resources: corev1.ResourceRequirements{Requests: requests}}}}}
	}
	for _, name := range []string{"web", "killed", "slow"} {
		spec := appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: template(name).Labels}, Template: template(name)}
		must[*appsv1.Deployment](t)(client.AppsV1().Deployments(reviewedNamespace).Create(t.Context(), &appsv1.Deployment{Name: name, Spec: spec}, create))
	}
	job := batchv1.JobTemplateSpec{Spec: batchv1.JobSpec{Template: template("report")}}
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	cronJob := &batchv1.CronJob{Name: "report", Spec: batchv1.CronJobSpec{Schedule: "0 */6 * * *", JobTemplate: job}}
	must[*batchv1.CronJob](t)(client.BatchV1().CronJobs(reviewedNamespace).Create(t.Context(), cronJob, create))
}

// interceptedAddress returns the address of a proxy of the Prometheus that lets intercept answer a query first.
func interceptedAddress(t *testing.T, intercept func(w http.ResponseWriter, query string) (answered bool)) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.FormValue("query")
		r.Body = io.NopCloser(strings.NewReader(r.PostForm.Encode()))
		if !intercept(w, query) {
			live.proxy().ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestReviewSizesByHistory(t *testing.T) {
	createReviewed(t)
	kubeconfig := must[string](t)(live.Kubeconfig("admin", "system:masters"))
	run := func(t *testing.T, args ...string) []byte {
		question := []string{"top", "workloads", "-n", reviewedNamespace, "--since=3d", "--until=" + live.now.Format(time.RFC3339)}
		out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, append(question, args...)...)
		if err != nil {
			t.Fatalf("%v: %v\n%s%s", args, err, errs, out)
		}
		return out
	}
	sizes := func(t *testing.T, out []byte) map[string]string {
		var r report.Report
		if err := json.Unmarshal(out, &r); err != nil {
			t.Fatal(err)
		}
		outcome := func(size report.ReviewSize, unit int64) string {
			if size.To == nil {
				return string(size.Reason)
			}
			return fmt.Sprint(*size.To / unit)
		}
		byName := map[string]string{}
		for _, row := range r.Review.Rows {
			byName[row.Name] = outcome(row.CPU, 1) + " " + outcome(row.Memory, mebi)
		}
		return byName
	}
	want := map[string]string{"web": "210 1920", "killed": "210 OOMKilled", "slow": "Throttled 432", "report": "1030 432"}
	bundle := filepath.Join(t.TempDir(), "review.tar.gz")
	out := run(t, "-o=json", "--prometheus="+live.address, "--save-bundle="+bundle)
	if got := sizes(t, out); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	t.Run("a bundle and a page give the same answer", func(t *testing.T) {
		if again := run(t, "-o=json", "--prometheus="+live.address, "--from="+bundle); !bytes.Equal(out, again) {
			t.Errorf("live\n%s\nfrom the bundle\n%s", out, again)
		}
		page := filepath.Join(t.TempDir(), "review.html")
		if err := os.WriteFile(page, run(t, "-o=html", "--prometheus="+live.address), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := sizes(t, run(t, "-o=json", "--from="+page)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
	t.Run("the rights of one namespace suffice", func(t *testing.T) {
		rbac := admin(t).RbacV1()
		meta := metav1.ObjectMeta{Name: "reviewer"}
		rule := rbacv1.PolicyRule{Verbs: []string{"get", "list"}, APIGroups: []string{"*"}, Resources: []string{"*"}}
		must[*rbacv1.Role](t)(rbac.Roles(reviewedNamespace).Create(t.Context(), &rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{rule}}, metav1.CreateOptions{}))
		binding := &rbacv1.RoleBinding{ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: meta.Name}, Subjects: []rbacv1.Subject{{Kind: "User", Name: meta.Name}}}
		must[*rbacv1.RoleBinding](t)(rbac.RoleBindings(reviewedNamespace).Create(t.Context(), binding, metav1.CreateOptions{}))
		out := run(t, "-o=json", "--prometheus="+live.address, "--as="+meta.Name)
		if got := sizes(t, out); !reflect.DeepEqual(got, want) || bytes.Contains(out, []byte(`"incomplete"`)) {
			t.Errorf("got %v, want %v\n%s", got, want, out)
		}
	})
	t.Run("a query that is too large is split", func(t *testing.T) {
		var refused atomic.Int32
		address := interceptedAddress(t, func(w http.ResponseWriter, query string) bool {
			isLarge := strings.Contains(query, "label_replace") && strings.Contains(query, "killed") && strings.Contains(query, "slow")
			if isLarge {
				refused.Add(1)
				http.Error(w, `{"status":"error","errorType":"execution","error":"query processing would load too many samples into memory"}`, http.StatusUnprocessableEntity)
			}
			return isLarge
		})
		if got := sizes(t, run(t, "-o=json", "--prometheus="+address)); !reflect.DeepEqual(got, want) || refused.Load() == 0 {
			t.Errorf("after %d refusals: got %v, want %v", refused.Load(), got, want)
		}
	})
	t.Run("a partial answer gives no size", func(t *testing.T) {
		address := interceptedAddress(t, func(w http.ResponseWriter, query string) bool {
			isPartial := strings.Contains(query, prometheus.ThrottledPeriods)
			if isPartial {
				fmt.Fprint(w, `{"status":"success","data":{"resultType":"matrix","result":[]},"warnings":["a store did not answer"]}`)
			}
			return isPartial
		})
		out := run(t, "-o=json", "--prometheus="+address)
		if got := sizes(t, out); got["slow"] != "IncompleteHistory IncompleteHistory" || !bytes.Contains(out, []byte("a store did not answer")) {
			t.Errorf("%v\n%s", got, out)
		}
	})
}
