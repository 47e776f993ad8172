package header

func read() (n int, err error) { return 0, nil }

func f(value any) (n int, err error) {
	if n, err := read(); err != nil {
		return n, err
	}
	if _, err = read(); err != nil {
		return 0, err
	}
	if n, err = read(); err != nil { // want "out of the header"
		return 0, err
	} else if n++; n > 1 { // want "out of the header"
		return n, nil
	}
	switch n = 2; { // want "out of the header"
	}
	switch read(); value.(type) { // want "out of the header"
	}
	return n, nil
}
