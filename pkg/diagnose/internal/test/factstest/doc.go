// Package factstest has the tests of package facts that run the rules. Beside that package, they would make Go compile every rule again.
package factstest
