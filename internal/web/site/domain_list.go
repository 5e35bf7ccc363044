package site

import (
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
)

// Domains lists the own domains of all sites.
func Domains(v catalog.View) (all []string, _ error) {
	err := v.EachSetting(domainSetting, func(s catalog.Setting) error {
		name := strings.TrimPrefix(s.Name, domainSetting)
		holders, err := DomainHolders(v, name) // none if the site is gone
		if len(holders) > 0 {
			all = append(all, name)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the domains of sites: %w", err)
	}
	return all, nil
}
