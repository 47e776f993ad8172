package letter

type Pod struct{ x CPUSet }

type CPUSet struct{}

type nodeCase struct{}

func (n nodeCase) first(p *Pod)    {}
func (c nodeCase) second(s CPUSet) {}

func (u nodeCase) third(c *Pod) {} // want "u is a nodeCase" "c is a Pod"

func f(pods []Pod, x int, y error) {
	for i, k := range pods { // want "k is a Pod"
		u := k.x // want "u is a CPUSet"
		_, _ = i, u
	}
}
