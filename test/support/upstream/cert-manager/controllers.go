// cert-manager's default controllers with the chart's configuration file, without leader election.
package main

import (
	"context"
	"net"
	"os"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	config "github.com/cert-manager/cert-manager/internal/apis/config/controller"
	defaults "github.com/cert-manager/cert-manager/internal/apis/config/controller/v1alpha1"
	"github.com/cert-manager/cert-manager/pkg/controller"
	"github.com/cert-manager/cert-manager/pkg/controller/configfile"
	"github.com/cert-manager/cert-manager/pkg/healthz"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/acme"
)

func runControllers(ctx context.Context) error {
	settings := must(readSettings())
	factory := must(controller.NewContextFactory(ctx, contextOptions(settings)))
	ended := make(chan error)
	listener := must(net.Listen("tcp", settings.HealthzListenAddress))
	go func() { ended <- healthz.NewServer(0).Start(ctx, listener) }()
	for _, name := range defaults.DefaultEnabledControllers {
		loop := must(controller.Known()[name](factory))
		go func() { ended <- loop.Run(settings.NumberOfConcurrentWorkers, ctx) }()
	}
	// A factory starts only the informers that a controller has asked for.
	shared := must(factory.Build())
	shared.SharedInformerFactory.Start(ctx.Done())
	shared.KubeSharedInformerFactory.Start(ctx.Done())
	shared.HTTP01ResourceMetadataInformersFactory.Start(ctx.Done())
	if shared.GatewaySolverEnabled {
		shared.GWShared.Start(ctx.Done())
	}
	return <-ended
}

func readSettings() (*config.ControllerConfiguration, error) {
	path := pflag.String("config", "", "")
	namespace := pflag.String("cluster-resource-namespace", "", "")
	image := pflag.String("acme-http01-solver-image", "", "")
	pflag.Parse()
	file := configfile.New()
	if err := file.DecodeAndConfigure(must(os.ReadFile(*path))); err != nil {
		return nil, err
	}
	file.Config.ClusterResourceNamespace = *namespace
	file.Config.ACMEHTTP01Config.SolverImage = *image
	return file.Config, nil
}

func contextOptions(settings *config.ControllerConfiguration) controller.ContextOptions {
	var options controller.ContextOptions
	options.Kubeconfig = settings.KubeConfig
	options.ClusterResourceNamespace = settings.ClusterResourceNamespace
	options.EnableGatewayAPI = settings.GatewayAPIConfig.Enabled
	options.MaxConcurrentChallenges = settings.MaxConcurrentChallenges
	options.CertificateRequestMinimumBackoffDuration = settings.CertificateRequestMinimumBackoffDuration
	options.CertificateRequestMaximumBackoffDuration = settings.CertificateRequestMaximumBackoffDuration
	// The self check of HTTP-01 has this period too.
	options.DNS01CheckRetryPeriod = settings.ACMEDNS01Config.CheckRetryPeriod
	http01 := settings.ACMEHTTP01Config
	options.HTTP01SolverImage = http01.SolverImage
	options.ACMEHTTP01SolverRunAsNonRoot = http01.SolverRunAsNonRoot
	options.HTTP01SolverResourceRequestCPU = resource.MustParse(http01.SolverResourceRequestCPU)
	options.HTTP01SolverResourceRequestMemory = resource.MustParse(http01.SolverResourceRequestMemory)
	options.HTTP01SolverResourceLimitsCPU = resource.MustParse(http01.SolverResourceLimitsCPU)
	options.HTTP01SolverResourceLimitsMemory = resource.MustParse(http01.SolverResourceLimitsMemory)
	return options
}
