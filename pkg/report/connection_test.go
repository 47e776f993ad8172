package report_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// commandFields fills a value so that every field that holds commands exists, and returns these fields by their path.
func commandFields(v reflect.Value, path string, fields map[string]*string) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		commandFields(v.Elem(), path, fields)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		commandFields(v.Index(0), path, fields)
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			recursive := strings.Count(path, "."+f.Name) > 1
			if f.IsExported() && f.Tag.Get("json") != "-" && !recursive {
				commandFields(v.Field(i), path+"."+f.Name, fields)
			}
		}
	case reflect.String:
		if strings.HasSuffix(path, "Command") || strings.HasSuffix(path, ".Verify") {
			v.SetString("kubectl get pods")
			fields[path] = v.Addr().Interface().(*string)
		}
	default:
	}
}

func TestConnectReachesEveryCommand(t *testing.T) {
	var r report.Report
	fields := map[string]*string{}
	commandFields(reflect.ValueOf(&r).Elem(), "", fields)
	r.Connect(change.Connection{Flags: []change.Flag{{Name: "context", Value: "prod"}}, Secrets: []string{"token"}})
	if len(fields) < 10 {
		t.Errorf("only %d fields hold commands", len(fields))
	}
	delete(fields, ".Scan.NotRead.Command") // it reads a file, and needs no cluster
	for path, command := range fields {
		if *command != "kubectl --context prod get pods" {
			t.Errorf("%s is %q: add it to eachCommand", path, *command)
		}
	}
	for _, warning := range []string{r.Answer.Fix.Cautions.String(), r.Findings[0].Remedies[0].Cautions.String(), strings.Join(r.Plan.Steps[0].Cautions, " ")} {
		if !strings.Contains(warning, "--token") {
			t.Errorf("no warning about the secret in %q", warning)
		}
	}
}
