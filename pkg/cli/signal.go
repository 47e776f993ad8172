package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// untilSignal ends with Ctrl-C, SIGTERM or the terminal. A second signal ends the
// process, unless it is SIGHUP: both the terminal and the shell send that.
func untilSignal(ctx context.Context) (context.Context, context.CancelFunc) {
	ends := []os.Signal{os.Interrupt, syscall.SIGTERM}
	hangups := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		ends = append(ends, syscall.SIGHUP)
		signal.Notify(hangups, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(ctx, ends...)
	context.AfterFunc(ctx, stop)
	return ctx, func() {
		stop()
		signal.Stop(hangups)
	}
}

// outlivePipe lets a write fail whose reader is gone, such as head, where it would
// end the process, until it is stopped.
func outlivePipe() (stop func()) {
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE)
	return func() { signal.Stop(broken) }
}
