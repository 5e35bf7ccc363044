package admin

import (
	"time"

	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

// ConfirmedTime is what the cluster's clock showed when it was confirmed.
type ConfirmedTime struct {
	Time time.Time `json:"time"`
}

// OpConfirmTime ends the hold that follows a leap of the clock.
var OpConfirmTime = declare[NoBody, ConfirmedTime](workerSection, Endpoint{
	Name: "ConfirmTime", Method: "POST", Path: "/v1/clock/confirm",
	Summary:    "Confirm the time after a leap of the clock, so that scheduled deletions resume.",
	Permission: access.AdminManageWorkers, Audit: audit.TimeConfirmed,
})
