package areg

import (
	"context"
	"time"
)

// A Queue gives each job to one worker at a time.
type Queue struct {
	client *Client
	key    string
}

// A Job was taken from a queue. End it with Finish or Release.
type Job struct {
	*Lease
	ID      uint64
	Attempt int
	Value   []byte
}

// JobInfo describes a job in a queue.
type JobInfo struct {
	ID      uint64
	State   string // "waiting", "taken", "delayed" or "dead"
	Attempt int
	Left    time.Duration // of its lease or delay
	Value   []byte
}

// QueueCount has the numbers of a queue's jobs and partitions.
type QueueCount struct {
	Waiting, Taken, Partitions int
}

// Queue returns the queue with this key. The first push creates it.
func (c *Client) Queue(key string) Queue { return Queue{c, key} }

// Push adds a job, and returns its id. Options: [Delay], [Long], [Partitions], [OrderKey].
func (q Queue) Push(ctx context.Context, value []byte, options ...Option) (uint64, error) {
	var reply item
	err := q.client.call(ctx, writes, "queue/push", q.key, value, &reply, options...)
	return uint64(reply.ID), err
}

// Take returns the next job, which is given out again after length if this client dies.
// It waits like [Client.Lock]. Options: [MaxAttempts], and [Wait], which ends with [ErrNotFound].
func (q Queue) Take(ctx context.Context, length time.Duration, options ...Option) (*Job, error) {
	lease, reply, err := q.client.acquire(ctx, "queue", q.key, nil, length, options)
	if err != nil {
		return nil, err
	}
	return &Job{Lease: lease, ID: uint64(reply.ID), Attempt: int(reply.Attempt), Value: reply.value()}, nil
}

// Finish removes the job from its queue. If it was given out again, the error is [ErrStale].
func (j *Job) Finish(ctx context.Context) error {
	return j.end(ctx, j.request("finish"))
}

// Count counts the jobs.
func (q Queue) Count(ctx context.Context) (QueueCount, error) {
	var count QueueCount
	err := q.client.call(ctx, reads, "queue/count", q.key, nil, &count)
	return count, err
}

// Jobs returns the first jobs, and whether there are more. Options: [Limit].
func (q Queue) Jobs(ctx context.Context, options ...Option) (jobs []JobInfo, more bool, err error) {
	var reply struct {
		Jobs []item
		More bool
	}
	err = q.client.call(ctx, reads, "queue/jobs", q.key, nil, &reply, options...)
	for _, i := range reply.Jobs {
		jobs = append(jobs, JobInfo{
			ID: uint64(i.ID), State: i.State, Attempt: int(i.Attempt), Left: i.Left.milliseconds(), Value: i.value(),
		})
	}
	return jobs, reply.More, err
}

// Retry makes a job wait again, with no attempts and no delay.
func (q Queue) Retry(ctx context.Context, id uint64) error {
	return q.client.call(ctx, writes, "queue/retry", q.key, nil, nil, Option{"id", id})
}

// Drop removes a job.
func (q Queue) Drop(ctx context.Context, id uint64) error {
	return q.client.call(ctx, writes, "queue/drop", q.key, nil, nil, Option{"id", id})
}

// Delete removes the queue with all its jobs.
func (q Queue) Delete(ctx context.Context) error {
	return q.client.call(ctx, writes, "queue/delete", q.key, nil, nil)
}
