package alloc_test

import (
	"fmt"
	"log"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
)

// Count the exclusive CPUs that a container gets under the static CPU Manager policy.
func Example() {
	rules, _, err := alloc.RulesFor("v1.34.0")
	if err != nil {
		log.Fatal(err)
	}
	for _, cpu := range []string{"2", "1500m"} {
		size := corev1.ResourceList{"cpu": resource.MustParse(cpu), "memory": resource.MustParse("1Gi")}
		app := corev1.Container{Name: "app", Resources: corev1.ResourceRequirements{Requests: size, Limits: size}}
		pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{app}}}
		exclusive, _ := alloc.GuaranteedCPUs(pod, "app", rules)
		fmt.Printf("cpu %s: %s, %d exclusive CPUs\n", cpu, alloc.QOSClass(pod, rules), exclusive)
	}
	// Output:
	// cpu 2: Guaranteed, 2 exclusive CPUs
	// cpu 1500m: Guaranteed, 0 exclusive CPUs
}
