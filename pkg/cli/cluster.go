package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // what a kubeconfig may name
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// clusterOptions are kubectl's own flags of a connection, and how long to read.
// -n is each command's own.
type clusterOptions struct {
	connection *genericclioptions.ConfigFlags
	timeout    time.Duration
	access     accessOptions
	check      checkOptions
	errOut     func() io.Writer
	// output is that of the command, whose standard error too a program may read.
	output outputOptions
	// answerFirst shows what the API says while a debug pod starts. spareTimers starts none that would only delay a consolidation.
	answerFirst, spareTimers bool
	// recordedContext is the context from which the bundle of --from was collected.
	recordedContext string
	contextFlag     *pflag.Flag
	// prometheusFlags are repeated by the suggested commands that read history.
	prometheusFlags []change.Flag
	// interrupted says that a signal ended the last read, which has only what was known by then.
	interrupted bool
}

func (o *clusterOptions) addFlags(cmd *cobra.Command) {
	o.addConnectionFlags(cmd)
	o.access.addFlags(cmd, completeAgents(o))
}

// namespace is the one asked for, else that of the kubeconfig's context.
func (o *clusterOptions) namespace(asked string) (string, error) {
	if asked != "" {
		return asked, nil
	}
	name, _, err := o.kubeconfigLoader().Namespace()
	return name, configured(err)
}

// read collects from the cluster, until a signal ends it.
func (o *clusterOptions) read(ctx context.Context, want collect.Request) (*snapshot.Snapshot, map[string]error, *collect.Client, error) {
	if o.timeout <= 0 {
		return nil, nil, nil, fmt.Errorf("--timeout=%s must be greater than 0", o.timeout)
	}
	var err error
	if want.Access, want.NodePods, err = o.access.complete(o.timeout); err != nil {
		return nil, nil, nil, err
	}
	want.Inspect, want.Context, want.NodePods.Connection = !o.access.noInspect, o.contextName(), o.flagsToRepeat()
	want.AccessRequired = o.access.via != "" || (o.access.accessFlag != nil && o.access.accessFlag.Changed)
	client, err := o.client()
	if err != nil {
		return nil, nil, nil, err
	}
	ctx, stop := untilSignal(ctx)
	defer stop()
	defer outlivePipe()() // a closing terminal also ends the reader of 2>&1 | tee
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	if dry, server := o.access.dry(); dry {
		plan, err := collect.DryRun(ctx, client, want, server)
		if err != nil {
			return nil, nil, nil, err
		}
		return nil, nil, nil, dryRunOutput{plan, o.output}
	}
	line := newProgressLine(o.errOut())
	defer line.clear()
	want.Progress, want.NodePods.Phase, want.NodePods.Making = line.nodes, line.phase, o.making(line, want.Census)
	want.NodePods.Executing = o.executing(line)
	if isPlainScan := want.Census != nil && want.Access == collect.AccessAPI && want.History == nil; !isPlainScan {
		want.Forwarding = o.access.forwarding(line.above)
	}
	want.NodePods.ResetsTimer = o.resetsTimer(line)
	want.NodePods.Warn = func(text string) { line.above("warning: " + render.Escape(text)) }
	if want.History != nil && (line.isTerminal || !o.output.forPrograms()) {
		want.History.Used = func(server string) { line.above(render.Escape("Reading history from " + server + ".")) }
		want.History.Lost = func(why string) { line.above("warning: " + render.Escape(why)) }
	}
	if want.History != nil {
		want.History.Progress = func(done, of int) { line.say(fmt.Sprintf("reading history: %d of %d queries", done, of)) }
	}
	want.Tool, want.Now = "kubectl-noderes "+versionInfo().Version, time.Now()
	if o.spareTimers {
		want.NodePods.SparedTimer = func(node string) {
			if o.output.forPrograms() && !line.isTerminal { // the report has it as a gap
				return
			}
			line.above(render.Escape("No debug pod is started on node " + node + ", because it would restart consolidateAfter. Use --access=node to read its files."))
		}
	}
	notice := &waitNotice{line: line, printsOnInterrupt: want.KeepInterrupted}
	want.NodePods.SlowStart = notice.setState
	if o.answerFirst {
		defer showFirstAnswer(ctx, client, want, notice)()
	}
	defer showSlowRequests(ctx, client, line)()
	s, failed, err := collect.Collect(ctx, client, want)
	if o.interrupted = want.KeepInterrupted && errors.Is(ctx.Err(), context.Canceled); err != nil {
		line.keep()
	}
	return s, failed, client, err
}

var errNoCluster = errors.New("no cluster is configured: set up a kubeconfig, or read a file with --from=PATH")

// configured says in our words that there is no kubeconfig.
func configured(err error) error {
	if clientcmd.IsEmptyConfig(err) || errors.Is(err, genericclioptions.ErrEmptyConfig) {
		return errNoCluster
	}
	return err
}

// client logs in before it returns, so that a login does not count against --timeout.
func (o *clusterOptions) client() (*collect.Client, error) {
	config, err := o.restConfig()
	if err != nil {
		return nil, err
	}
	c, err := newClient(config)
	if err != nil {
		return nil, err
	}
	return c, c.LogIn(config)
}

func newClient(config *rest.Config) (*collect.Client, error) {
	config.UserAgent = fmt.Sprintf("kubectl-noderes/%s (%s/%s)", versionInfo().Version, runtime.GOOS, runtime.GOARCH)
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	// A redirect would carry a request for one node to where the answer says.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c := collect.NewClient(client, base)
	c.AllowExec(config)
	c.AllowForward(config)
	return c, nil
}
