package mixedlogic

func f(a, b, c bool) []bool {
	return []bool{
		a && b || c, // want "parentheses"
		a || b && c, // want "parentheses"
		(a && b) || c,
		a && (b || c),
		a && b && c,
	}
}
