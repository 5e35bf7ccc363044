package db

// Waiting is how many transactions are queued or running.
func (c *Committer) Waiting() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, queue := range c.queues {
		n += len(queue)
	}
	return n
}
