// Package verifytest tests the verdicts of the command verify on a simulated cluster with a virtual clock, where the truth is known by
// construction.
package verifytest

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	tick  = 10 * time.Second
	never = 1000 * 24 * time.Hour
)

// template is a revision, with what its pods do. Times are relative to the change that is verified.
type template struct {
	applied        time.Duration
	limit, request int // Mi
	image          string
	// javaOptions is the value of JAVA_TOOL_OPTIONS, and lastLog the log of a run that has ended.
	javaOptions, lastLog string
	// A container is Ready after startup. It is OOMKilled after failsAfter, or exits with 2 if crashes.
	startup, failsAfter time.Duration
	crashes             bool
	// waiting is why its pods never start.
	waiting string
	// failEvery makes only every nth Job fail.
	failEvery int
	// harmful: the change to this template is what makes its pods fail.
	harmful bool
}

type exit struct {
	started, at time.Duration
	code        int32
}

type pod struct {
	name     string
	id       int
	template int
	job      *job
	created  time.Duration
	waiting  string
	// started is when the current run began, or when the next one will.
	started, firstStart time.Duration
	restarts            int32
	backOff             time.Duration
	last                *exit
	// over: its container has terminated for good, as last says.
	over, resized bool
	resizedAt     time.Duration
}

type job struct {
	name     string
	template int
	created  time.Duration
	fails    bool
	pod      *pod
}

// cluster runs one workload.
type cluster struct {
	kind      workload.Kind
	replicas  int
	templates []template
	// A dependency is down from outage on, for a minute. Every container then exits with 1.
	outage time.Duration
	// A pod is evicted at eviction. If full, its replacement stays Pending.
	eviction time.Duration
	full     bool
	// events are listed from their time on.
	events map[time.Duration]object
	// log is that of every running container.
	log func(now time.Duration) string

	now, progressed time.Duration
	latest, ids     int
	pods, gone      []*pod
	jobs            []*job
	runs            map[int]int // Jobs by template
}

const (
	jobLength = time.Minute
	schedule  = 3 * time.Minute
)

// start creates the pods of the first template, which have run for that long when the next is applied.
func (c *cluster) start(age time.Duration) *cluster {
	c.now = -age
	c.runs = map[int]int{}
	for c.latest+1 < len(c.templates) && c.templates[c.latest+1].applied < c.now {
		c.latest++
	}
	switch {
	case c.is(workload.Job):
		c.now = 0
		c.latest = len(c.templates) - 1
		c.addJob()
	case !c.is(workload.CronJob):
		for i := range c.replicas {
			c.addPod(i)
		}
	}
	return c
}

func (c *cluster) is(kind workload.Kind) bool { return c.kind.Kind == kind.Kind }

func (c *cluster) addPod(ordinal int) *pod {
	c.ids++
	p := &pod{id: c.ids, template: c.latest, created: c.now, started: c.now, firstStart: c.now, waiting: c.templates[c.latest].waiting}
	switch {
	case c.is(workload.Pod):
		p.name = "web"
	case c.is(workload.StatefulSet):
		p.name = fmt.Sprint("web-", ordinal)
	case c.is(workload.Deployment):
		p.name = fmt.Sprintf("web-%s-%s", hash(c.latest), suffix(p.id))
	default:
		p.name = "web-" + suffix(p.id)
	}
	c.pods = append(c.pods, p)
	c.progressed = c.now
	return p
}

const consonants = "bcdfghjklmnpqrstvwxz"

func hash(template int) string { return "5" + consonants[template:template+1] }

func suffix(id int) string {
	return string([]byte{'z', 'z', consonants[id/400%20], consonants[id/20%20], consonants[id%20]})
}

func (c *cluster) addJob() {
	t := c.templates[c.latest]
	c.runs[c.latest]++
	j := &job{name: "web", template: c.latest, created: c.now, fails: t.failsAfter > 0 && c.runs[c.latest]%max(t.failEvery, 1) == 0, pod: c.addPod(0)}
	if c.is(workload.CronJob) {
		j.name = fmt.Sprint("web-", 29000000+j.pod.id)
		j.pod.name = j.name + "-" + suffix(j.pod.id)
	}
	j.pod.job = j
	c.jobs = append(c.jobs, j)
}

func (c *cluster) remove(p *pod) {
	if p.started > c.now { // in back-off, so that start never happens
		p.restarts--
		p.started = p.last.started
	}
	c.pods = slices.DeleteFunc(c.pods, func(pod *pod) bool { return pod == p })
	c.gone = append(c.gone, p)
}

// replace deletes a pod, and creates one with the latest template.
func (c *cluster) replace(p *pod) *pod {
	c.remove(p)
	next := c.addPod(0)
	if c.is(workload.StatefulSet) {
		next.name = p.name
	}
	return next
}

func (c *cluster) running(p *pod) bool { return p.waiting == "" && !p.over && p.started <= c.now }

func (c *cluster) ready(p *pod) bool {
	return c.running(p) && c.now-p.started >= c.templates[p.template].startup
}

func (c *cluster) advanceTo(duration time.Duration) {
	for c.now+tick <= duration {
		c.now += tick
		if c.latest+1 < len(c.templates) && c.templates[c.latest+1].applied <= c.now {
			c.latest++
			c.progressed = c.now
		}
		for _, p := range c.pods {
			c.runContainer(p)
		}
		c.reconcile()
	}
}

func (c *cluster) runContainer(p *pod) {
	if !c.running(p) || p.started == c.now {
		return
	}
	t := c.templates[p.template]
	ran := c.now - p.started
	failsNow := t.failsAfter > 0 && ran >= t.failsAfter && (p.job == nil || p.job.fails)
	end := &exit{started: p.started, at: c.now}
	switch {
	case c.now >= c.outage && c.now < c.outage+time.Minute:
		end.code = 1
	case failsNow && t.crashes:
		end.code = 2
	case failsNow:
		end.code = 137
	case p.job == nil || ran < jobLength:
		if ran == t.startup && p.restarts == 0 && p.template == c.latest {
			c.progressed = c.now
		}
		return
	}
	p.last = end
	p.over = p.job != nil
	if p.over {
		return
	}
	if ran >= 10*time.Minute {
		p.backOff = 0
	}
	p.restarts++
	p.started = c.now + p.backOff
	p.backOff = min(max(2*p.backOff, tick), 5*time.Minute)
}

func (c *cluster) reconcile() {
	updated, old := c.split()
	switch {
	case c.is(workload.Job):
		return
	case c.is(workload.CronJob):
		c.reconcileCronJob()
	case c.is(workload.Pod):
		if len(old) > 0 {
			old[0].template = c.latest
			old[0].resized = true
			old[0].resizedAt = c.now
		}
	case c.now == c.eviction && len(updated) > 0:
		if next := c.replace(updated[0]); c.full {
			next.waiting = "Unschedulable"
		}
	case len(old) == 0, slices.ContainsFunc(updated, func(p *pod) bool { return !c.ready(p) }):
		return
	case !c.is(workload.Deployment):
		c.replace(old[len(old)-1])
	default: // maxSurge 1, maxUnavailable 0
		if len(c.pods) > c.replicas {
			c.remove(old[len(old)-1])
			c.progressed = c.now
		}
		if len(updated) < c.replicas {
			c.addPod(0)
		}
	}
}

// reconcileCronJob has the default history limits.
func (c *cluster) reconcileCronJob() {
	if c.now%schedule == 0 {
		c.addJob()
	}
	keep := map[bool]int{true: 3, false: 1}
	for _, j := range slices.Backward(slices.Clone(c.jobs)) {
		if !j.pod.over {
			continue
		}
		succeeded := j.pod.last.code == 0
		keep[succeeded]--
		if keep[succeeded] < 0 {
			c.remove(j.pod)
			c.jobs = slices.DeleteFunc(c.jobs, func(job *job) bool { return job == j })
		}
	}
}

func (c *cluster) split() (updated, old []*pod) {
	for _, p := range c.pods {
		if p.template == c.latest {
			updated = append(updated, p)
		} else {
			old = append(old, p)
		}
	}
	return updated, old
}
