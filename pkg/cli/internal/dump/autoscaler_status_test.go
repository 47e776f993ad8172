package dump

import "testing"

func TestOnlyTheStatusConfigMapIsKept(t *testing.T) {
	const node = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n---\n"
	for name, want := range map[string]string{"cluster-autoscaler-status": "Initializing", "settings": ""} {
		s, _, err := read([]byte(node + "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + ", namespace: kube-system}\ndata: {status: Initializing, other: x}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := s.File("cluster/cluster-autoscaler-status.yaml"); string(got) != want {
			t.Errorf("ConfigMap %s gives the status %q, want %q", name, got, want)
		}
	}
}
