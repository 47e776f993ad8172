package lifecycle

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// What an init container asks for, by its script.
func TestAsksFor(t *testing.T) {
	env := []corev1.EnvVar{{Name: "DB_HOST", Value: "db.data.svc.cluster.local"}, {Name: "DB_PORT", Value: "5432"}}
	for script, want := range map[string][3]string{
		"until nslookup mydb.shop.svc.cluster.local; do echo waiting for mydb; sleep 2; done": {"mydb.shop.svc.cluster.local", "mydb", "shop"},
		"until nslookup mydb.$(cat /ns).svc; do sleep 2; done":                                {"", "", ""},
		"until nc -z -w 2 redis 6379; do sleep 1; done":                                       {"redis:6379", "redis", "shop"},
		"while ! nc -vz $DB_HOST ${DB_PORT}; do sleep 1; done":                                {"db.data.svc.cluster.local:5432", "db", "data"},
		"until curl -sf http://api:8080/healthz; do sleep 1; done":                            {"api:8080", "api", "shop"},
		"until pg_isready -U postgres -h postgres; do sleep 1; done":                          {"postgres", "postgres", "shop"},
		"./wait-for-it.sh kafka:9092 -t 0":                                                    {"kafka:9092", "kafka", "shop"},
		"until (echo > /dev/tcp/192.0.2.7/5432); do sleep 1; done":                            {"192.0.2.7:5432", "", ""},
		"until curl -s https://sso.example.com/ping; do sleep 1; done":                        {"sso.example.com", "", ""},
		"/app/manage migrate": {"", "", ""},
	} {
		what, host := polledTarget(&corev1.Container{Command: []string{"sh", "-c"}, Args: []string{script}, Env: env})
		service := ""
		namespace := ""
		if what != "" {
			service, namespace = serviceOf(host, "shop")
		}
		if got := [3]string{what, service, namespace}; got != want {
			t.Errorf("%s\n%q, want %q", script, got, want)
		}
	}
}
