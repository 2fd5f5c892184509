// Starts one of cert-manager's five programs. Upstream's main packages are not published as Go modules.
package main

import (
	"context"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/cert-manager/cert-manager/internal/webhook"
	"github.com/cert-manager/cert-manager/pkg/controller/cainjector"
	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
	"github.com/cert-manager/cert-manager/pkg/logs"
	"github.com/cert-manager/cert-manager/pkg/util/cmapichecker"
	"github.com/cert-manager/cert-manager/pkg/webhook/options"
)

func main() {
	logs.InitLogs()
	ctrl.SetLogger(logs.Log)
	pflag.CommandLine.ParseErrorsAllowlist.UnknownFlags = true
	if err := program()(logs.NewContext(context.Background(), logs.Log)); err != nil {
		log.Fatal(err)
	}
}

// The chart sets no command, and all five images are the same, so only the flags differ.
func program() func(context.Context) error {
	switch {
	case hasFlag("acme-http01-solver-image"):
		return runControllers
	case hasFlag("secure-port"):
		return runWebhook
	case hasFlag("listen-port"):
		return runSolver
	case hasFlag("wait"):
		return awaitWebhook
	default:
		return runInjector
	}
}

func runWebhook(ctx context.Context) error {
	config := must(options.NewWebhookConfiguration())
	options.AddConfigFlags(pflag.CommandLine, config)
	pflag.Parse()
	return must(webhook.NewCertManagerWebhookServer(logs.Log, *config)).Run(ctx)
}

func runSolver(context.Context) error {
	var server solver.HTTP01Solver
	pflag.IntVar(&server.ListenPort, "listen-port", 0, "")
	pflag.StringVar(&server.Domain, "domain", "", "")
	pflag.StringVar(&server.Token, "token", "", "")
	pflag.StringVar(&server.Key, "key", "", "")
	pflag.Parse()
	return server.Listen(logs.Log)
}

func awaitWebhook(ctx context.Context) error {
	timeout := pflag.Duration("wait", 0, "")
	pflag.Parse()
	checker := must(cmapichecker.New(ctrl.GetConfigOrDie(), os.Getenv("POD_NAMESPACE")))
	return wait.PollUntilContextTimeout(ctx, time.Second, *timeout, true, func(ctx context.Context) (bool, error) {
		err := checker.Check(ctx)
		if err != nil {
			log.Print(err)
		}
		return err == nil, nil
	})
}

func runInjector(ctx context.Context) error {
	config := ctrl.GetConfigOrDie()
	// The injector takes its field manager from this.
	config.UserAgent = "cert-manager-cainjector"
	manager := must(ctrl.NewManager(config, ctrl.Options{}))
	setup := cainjector.SetupOptions{EnabledReconcilersFor: map[string]bool{
		cainjector.MutatingWebhookConfigurationName:   true,
		cainjector.ValidatingWebhookConfigurationName: true,
	}}
	if err := cainjector.RegisterAllInjectors(ctx, manager, setup); err != nil {
		return err
	}
	return manager.Start(ctx)
}

func hasFlag(name string) bool {
	return slices.ContainsFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "--"+name+"=") })
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
