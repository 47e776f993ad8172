// Package notmux hides $TMUX while the packages initialize. Otherwise lipgloss runs tmux info at each start, for a writer that the plugin
// never uses. Go initializes this package first because its import path sorts before github.com/xo/terminfo, which lipgloss imports.
package notmux

import "os"

const variable = "TMUX"

var session = os.Getenv(variable)

func init() {
	if session != "" {
		_ = os.Unsetenv(variable) // a failure costs only time
	}
}

// Restore sets the variable again, for the programs that the plugin starts, such as a credential plugin.
func Restore() {
	if session != "" {
		_ = os.Setenv(variable, session) // the environment has held this value
	}
}
