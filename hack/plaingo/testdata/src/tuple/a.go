package tuple

var low, high = 1, 2 // want "one value at a time"

func pair() (int, int) { return low, high }

func f(list []int) {
	a, b := 1, 2  // want "one value at a time"
	a, b = b, a+b // want "one value at a time"
	a, b = pair()
	a, b = b, a
	list[a], list[b] = list[b], list[a]
	if c, d := a, b; c < d { // want "one value at a time"
		return
	}
	for i, j := 0, len(list); i < j; i, j = i+1, j-1 {
		a, b = i, j // want "one value at a time"
	}
}
