package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// untilSignal ends with Ctrl-C, SIGTERM or the terminal. A second Ctrl-C or SIGTERM ends the process. A second SIGHUP does not, because
// both the shell and the kernel send one when a terminal closes, and the debug pod must still be deleted.
func untilSignal(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	if signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		return ctx, stop
	}
	ctx, stopHangups := signal.NotifyContext(ctx, syscall.SIGHUP)
	return ctx, func() {
		stopHangups()
		stop()
	}
}

// outlivePipe lets a write fail whose reader is gone, such as head, where it would
// end the process, until it is stopped.
func outlivePipe() (stop func()) {
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE)
	return func() { signal.Stop(broken) }
}
