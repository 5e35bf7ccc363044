package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"grange/internal/node/config"
	"grange/internal/ops/bench"
)

func (a *app) benchCommand() *cobra.Command {
	o := &bench.Options{}
	var size, partSize, mix string
	c := &cobra.Command{
		Use: "bench OPERATION", Short: "Benchmark an S3 endpoint", Args: exactly("OPERATION"),
		Long: `Repeat one operation (put, get, head, list, delete or mixed) against any S3
endpoint and report throughput and latency. The command creates the bucket and
objects that it needs, and deletes the objects afterwards.`,
	}
	f := c.Flags()
	f.StringVar(&o.Endpoint, "endpoint", cmp.Or(a.getenv("AWS_ENDPOINT_URL_S3"), a.getenv("AWS_ENDPOINT_URL"),
		"http://127.0.0.1:3900"), "S3 endpoint `URL` (or AWS_ENDPOINT_URL)")
	f.StringVar(&o.K2V, "k2v", "", "benchmark put, get or list on the K2V API at `URL` instead")
	f.StringVar(&o.Region, "region", cmp.Or(a.getenv("AWS_REGION"), a.getenv("AWS_DEFAULT_REGION"), "grange"),
		"signing `REGION` (or AWS_REGION)")
	f.StringVar(&o.AccessKey, "access-key", "", "access key `ID` (or AWS_ACCESS_KEY_ID, GRANGE_ACCESS_KEY)")
	f.StringVar(&o.SecretKey, "secret-key", "",
		"`SECRET` of the access key (or AWS_SECRET_ACCESS_KEY, GRANGE_SECRET_KEY)")
	f.StringVar(&o.Bucket, "bucket", "grange-bench", "`BUCKET` to use; created if missing")
	f.BoolVar(&o.VirtualHost, "virtual-host", false, "use virtual-hosted-style requests")
	f.BoolVar(&o.Insecure, "insecure", false, "skip TLS certificate verification")
	f.StringVar(&size, "size", "1MiB", "object `SIZE`")
	f.StringVar(&partSize, "part-size", "0", "use multipart uploads above this `SIZE`; 0 disables them")
	f.IntVar(&o.Concurrency, "concurrency", 8, "`NUMBER` of workers, each with one connection")
	f.DurationVar(&o.Duration, "duration", o.Duration, "`DURATION` of the measurement (default 10s)")
	f.DurationVar(&o.Warmup, "warmup", 0, "warm-up `DURATION`, excluded from the results")
	f.IntVar(&o.Objects, "objects", 0,
		"`NUMBER` of objects to create for get, head, list, delete and mixed (default: automatic)")
	f.BoolVar(&o.Delimiter, "delimiter", false, "list with a delimiter, one directory at a time")
	f.StringVar(&mix, "mix", "", "`WEIGHTS` of the mixed workload, such as get=60,put=30,list=5,delete=5")
	f.BoolVar(&o.SignPayload, "sign-payload", false, "sign the payload hash instead of sending UNSIGNED-PAYLOAD")
	f.BoolVar(&o.Keep, "keep", false, "keep the objects, and reuse those of an earlier run")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		o.Op = bench.Op(args[0])
		o.AccessKey = cmp.Or(o.AccessKey, a.getenv("AWS_ACCESS_KEY_ID"), a.getenv("GRANGE_ACCESS_KEY"))
		o.SecretKey = cmp.Or(o.SecretKey, a.getenv("AWS_SECRET_ACCESS_KEY"), a.getenv("GRANGE_SECRET_KEY"))
		if err := benchSizes(o, size, partSize, mix); err != nil {
			return err
		}
		return a.bench(cmd.Context(), *o)
	}
	return c
}

func benchSizes(o *bench.Options, size, partSize, mix string) error {
	n, err := config.ParseSize(size)
	m, perr := config.ParseSize(partSize)
	if err := errors.Join(err, perr); err != nil {
		return usage("--size or --part-size: %w", err)
	}
	o.Size, o.PartSize = int64(n), int64(m)
	if mix == "" {
		return nil
	}
	if o.Mix, err = bench.ParseMix(mix); err != nil {
		return usage("--%w", err)
	}
	return nil
}

func (a *app) bench(ctx context.Context, o bench.Options) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	report, err := bench.Run(ctx, o, func(what string) { fmt.Fprintln(a.err, strings.ToUpper(what[:1])+what[1:]+".") })
	if err != nil {
		return err
	}
	if err := a.show(report, func(w io.Writer) { _ = report.WriteTable(w) }); err != nil {
		return err
	}
	if report.Failed() {
		return errors.New("bench: no operation succeeded")
	}
	return nil
}
