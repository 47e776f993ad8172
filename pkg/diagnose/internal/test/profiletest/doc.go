// Package profiletest has the tests of package profile that run the rules. Beside that package, they would make Go compile every rule again.
package profiletest
