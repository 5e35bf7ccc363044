// Grange is the server and the commands that manage it; "grange help" lists them.
package main

import (
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // for machines and containers without a list of certificate authorities

	"grange/internal/cli"
)

func main() { os.Exit(cli.Main(os.Args[1:])) }
