package status

import (
	"context"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/ops/health"
	"grange/internal/web/site"
)

// linkCheckTimeout keeps the status quick while there is no quorum.
const linkCheckTimeout = 2 * time.Second

// ReferenceFindings reports the links and domains that lost their bucket in a restore. What cannot be read is left
// out: other findings tell of that.
func ReferenceFindings(ctx context.Context, v catalog.View, f *files.Files) (all []health.Finding) {
	domains, _ := site.DetachedDomains(v)
	for _, d := range domains {
		all = append(all, health.Found(health.Degraded, "restore-domain-detached", d.Domain, d.Site).About(d.Domain).
			Advise("do.restore-add-domain", d.Site, d.Domain))
	}
	ctx, cancel := context.WithTimeout(ctx, linkCheckTimeout)
	defer cancel()
	if byMaker, _ := f.DisabledLinks(ctx); len(byMaker) > 0 {
		all = append(all, health.Found(health.Degraded, "restore-links-disabled").Advise("do.restore-prune-links"))
	}
	return all
}
