package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// ErrWaiting reports that a node may join once somebody has accepted it.
var ErrWaiting = errors.New("the node waits until it is accepted: say \"grange node accept\" on a member; " +
	"if it has stopped, start it again after that")

// Waiting is a node that used an invitation, and of which nobody has said yet that it shall be a member. It gets
// nothing but the word that it waits.
type Waiting struct {
	Node  id.Node   `json:"node"`
	Since time.Time `json:"since"`
	Applicant
}

// applicantPrefix begins the names of settings that are nodes which wait; the id follows.
const applicantPrefix = "applicant/"

// waiting are all nodes that wait, by id.
func waiting(v catalog.View) (list []Waiting, err error) {
	err = v.EachSetting(applicantPrefix, func(s catalog.Setting) error {
		var w Waiting
		if err := json.Unmarshal(s.Value, &w); err != nil {
			return fmt.Errorf("setting %q: %w", s.Name, err)
		}
		list = append(list, w)
		return nil
	})
	return list, err
}

// Accept makes a node that waits a member, without a role yet.
func Accept(ctx context.Context, c *catalog.Client, w Waiting) error {
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	switch out, err := isExpelled(v, w.Node); {
	case err != nil:
		return err
	case out:
		return ErrExpelled
	}
	if err := enterNode(ctx, c, v, w.Node, w.Applicant); err != nil {
		return err
	}
	return drop(ctx, c, w)
}

// Refuse expels a node that waits.
func Refuse(ctx context.Context, c *catalog.Client, w Waiting) error {
	if err := Expel(ctx, c, w.Node, w.Name); err != nil {
		return err
	}
	return drop(ctx, c, w)
}

func drop(ctx context.Context, c *catalog.Client, w Waiting) error {
	_, err := c.SetSetting(ctx, catalog.SettingChange{Name: applicantPrefix + w.Node.String()})
	return err
}
