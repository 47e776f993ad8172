package collect

import (
	"encoding/json"
	"strings"
	"testing"
)

// Of words and values only those that are sizes stay, whatever stands beside them.
func TestRedactVariablesAndArguments(t *testing.T) {
	for _, c := range []struct{ container, want string }{
		{`{"env":[{"name":"GOMAXPROCS","value":"hush"}]}`, `{"env":[{"name":"GOMAXPROCS"}]}`},
		{`{"env":[{"name":"GOMEMLIMIT","value":"400MiB"},{"name":"GOGC","value":"off"}]}`, `{"env":[{"name":"GOMEMLIMIT","value":"400MiB"},{"name":"GOGC","value":"off"}]}`},
		{`{"env":[{"name":"NODE_OPTIONS","value":"--require=/hush --max-old-space-size=300"}]}`, `{"env":[{"name":"NODE_OPTIONS","value":"--max-old-space-size=300 ..."}]}`},
		{`{"env":[{"name":"JAVA_OPTS","value":"-Dp=hush"}]}`, `{"env":[{"name":"JAVA_OPTS"}]}`},
		{`{"env":[{"name":"K","valueFrom":{"secretKeyRef":{"name":"s","key":"k"}}}]}`, `{"env":[{"name":"K","valueFrom":{"secretKeyRef":{"key":"k","name":"s"}}}]}`},
		{`{"env":[{"name":"K","value":7}]}`, `{"env":[{"name":"K"}]}`},
		{`{"command":["java","-XX:+UseSerialGC"],"args":["-Xmx1g;hush","-XX:OnOutOfMemoryError=hush",7]}`, `{"args":["-Xmx1g"],"command":["java","-XX:+UseSerialGC"]}`},
		{`{"command":["java","-jar","hush.jar"],"args":["-Xmx1g"]}`, `{"args":["-Xmx1g","@0:-Xmx:-Xmx1g"],"command":["java","MAIN"]}`},
		{`{"command":["node"],"args":["hush.js","--max-old-space-size=64"]}`, `{"args":["MAIN","--max-old-space-size=64","@1:--max-old-space-size:--max-old-space-size=64"],"command":["node"]}`},
		{`{"args":["--requirepass","hush","--maxmemory","96mb","--maxmemory-policy","hush"]}`, `{"args":["--maxmemory=96mb","@3:--maxmemory:96mb"]}`},
		{`{"command":["/hush/gunicorn"],"args":["-w","4","-p","1234","hush:app"]}`, `{"args":["--workers=4","@1:--workers:4"],"command":["gunicorn"]}`},
		{`{"command":["sh","-c","mysql -p1234 | pigz"]}`, `{"command":["...","pigz"]}`},
		{`{"env":[{"name":"GUNICORN_CMD_ARGS","value":"-w3"},{"name":"DOTNET_GCHeapHardLimit","value":"0xC800000"}]}`, `{"env":[{"name":"GUNICORN_CMD_ARGS","value":"--workers=3"},{"name":"DOTNET_GCHeapHardLimit","value":"0xC800000"}]}`},
		{`{"lifecycle":{"preStop":{"exec":{"command":["hush"]}},"postStart":{"httpGet":{"path":"/?hush","port":8080}}}}`, `{"lifecycle":{"postStart":{"httpGet":{"path":"/","port":8080}},"preStop":{"exec":{}}}}`},
		{`{"args":["-Xmx$(H)","-Dp=$(P)"],"env":[{"name":"H","value":"1g"},{"name":"P","value":"hush"}]}`, `{"args":["-Xmx1g"],"env":[{"name":"H"},{"name":"P"}]}`},
		{`{"args":["$(O)"],"env":[{"name":"H","value":"1"},{"name":"O","value":"-Xmx$(H)g"}]}`, `{"args":["-Xmx1g"],"env":[{"name":"H"},{"name":"O"}]}`},
		{`{"args":["-Xmx$$(H)","-Xms$(P)"],"env":[{"name":"H","value":"1g"},{"name":"P","value":"hush"}]}`, `{"args":[],"env":[{"name":"H"},{"name":"P"}]}`},
		{`{"args":["-Xmx$(H)m","-Xms$(H)hush"]}`, `{"args":["-Xmx$(H)m"]}`},
		{`{"args":["-Xmx$(H) -Xmx1g"]}`, `{"args":["-Xmx1g"]}`},
		{`{"env":[{"name":"H","value":"1g"},{"name":"JAVA_OPTS","value":"-Xmx$(H)"}]}`, `{"env":[{"name":"H"},{"name":"JAVA_OPTS","value":"-Xmx1g ..."}]}`},
		{`{"env":[{"name":"JAVA_OPTS","value":"-Xmx$(H)"},{"name":"H","value":"1g"}]}`, `{"env":[{"name":"JAVA_OPTS","value":"-Xmx$(H)"},{"name":"H"}]}`},
		{`"hush"`, ``}, // no container, and no API server's
	} {
		got, key, err := redact([]byte(`{"metadata":{"name":"p","namespace":"n"},"spec":{"containers":[`+c.container+`]}}`), "pods", own)
		want := `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","namespace":"n"},"spec":{"containers":[` + c.want + `]}}`
		if err != nil || key != "n/p" || string(got) != want {
			t.Errorf("%v, %q: got %s, want %s", err, key, got, want)
		}
	}
}

// The settings by which Karpenter removes nodes stay, those of other programs and its own secrets do not.
func TestKeptSettings(t *testing.T) {
	const env = `[{"name":"AWS_FEATURE_GATES","value":"RebootForRepair=true"},{"name":"LEGACY_NODE_REPAIR","value":"true"},{"name":"SCHEDULER_CONFIG","value":"podTopologySpread:\n  defaultConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname}]\n"}]`
	of := func(app, env string) string {
		got, _, err := redact([]byte(`{"metadata":{"labels":{"app.kubernetes.io/name":"`+app+`"}},"spec":{"containers":[{"env":`+env+`}]}}`), "pods", own)
		if err != nil {
			t.Fatal(err)
		}
		return string(got)
	}
	if got := of("karpenter", env); !strings.Contains(got, env) {
		t.Errorf("got %s", got)
	}
	for _, got := range []string{of("web", env), of("karpenter", `[{"name":"SCHEDULER_CONFIG","value":"user@host: <maxSkew>"}]`)} {
		if strings.Contains(got, "value") {
			t.Errorf("kept %s", got)
		}
	}
}

// What is no object is refused; numbers beyond a float64 stay whole.
func TestRedactOddInput(t *testing.T) {
	for _, bad := range []string{``, `null`, `[]`, `7`} {
		if _, _, err := redact([]byte(bad), "pods", own); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
	got, err := redactKubelet([]byte(`{"usageNanoCores":9007199254740993}`))
	if err != nil || !json.Valid(got) || string(got) != `{"usageNanoCores":9007199254740993}` {
		t.Errorf("%s, %v", got, err)
	}
}

func TestLastAppliedNodePoolKeepsOnlyAmbiguousBudgets(t *testing.T) {
	for reasons, isKept := range map[string]bool{`["Empty","Drifted","Underutilized"]`: true, `["Drifted"]`: false, `null`: false} {
		applied, _ := json.Marshal(`{"metadata":{"annotations":{"a":"hush"}},"spec":{"disruption":{"budgets":[{"nodes":"0","b":"hush","reasons":` + reasons + `}]}}}`)
		got, _, err := redact([]byte(`{"metadata":{"annotations":{"c":"hush","`+lastApplied+`":`+string(applied)+`}}}`), "nodepools.karpenter.sh", own)
		if err != nil || strings.Contains(string(got), "hush") || strings.Contains(string(got), "Drifted") != isKept {
			t.Errorf("%s: got %s, %v", reasons, got, err)
		}
	}
}
