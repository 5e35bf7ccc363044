package catalog

// KeyCheck tells whether an access key has lapsed by rules that the catalog does not know. Its answer depends on the
// catalog alone, since it is cached until the next change.
type KeyCheck func(v View, keyID string) (lapsed bool, err error)

// SetKeyCheck has AccessKey.IssuerLapsed set by check. It is called before the first request is served.
func (c *Client) SetKeyCheck(check KeyCheck) { c.view.keyCheck.Store(&check) }

func (v View) keyHasLapsed(keyID string) (bool, error) {
	if v.keyCheck == nil || v.keyCheck.Load() == nil {
		return false, nil
	}
	return (*v.keyCheck.Load())(v, keyID)
}
