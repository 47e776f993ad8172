package emptycase

func f(n int) int {
	switch n {
	case 0:
	default:
		n++
	}
	switch {
	case n == 0: // want "empty case"
	case n == 1: // want "empty case"
		break
	case n == 2:
		return 0
	}
	return n
}
