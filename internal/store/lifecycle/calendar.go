package lifecycle

import "time"

// Calendar tells when days are over. The zero Calendar has days of 24 hours from midnight to midnight UTC; another
// length is for tests.
type Calendar struct{ Day time.Duration }

func (c Calendar) day() time.Duration {
	if c.Day <= 0 {
		return 24 * time.Hour
	}
	return c.Day
}

// Number is the number of the day of a time: the days since 1970.
func (c Calendar) Number(t time.Time) int64 {
	day := c.day().Milliseconds()
	n := t.UnixMilli() / day
	if t.UnixMilli()%day < 0 {
		n--
	}
	return n
}

// After is when so many days after t are over: the next midnight behind them, as S3 rounds ("Lifecycle rules: Based on
// an object's age").
func (c Calendar) After(t time.Time, days int) time.Time {
	return time.UnixMilli((c.Number(t) + int64(days) + 1) * c.day().Milliseconds()).UTC()
}
