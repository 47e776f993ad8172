package turnover

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ExplainReplacements adds to the findings about a NodePool why its nodes were replaced, and the settings that control that. With high
// turnover, the finding of [Cluster.Combine] has both.
func (c Cluster) ExplainReplacements(pool string) func([]check.Finding) []check.Finding {
	return func(findings []check.Finding) []check.Finding {
		if c.Karpenter.Pools[pool] == nil || scaledown.HasDisruptiveTurnover(c.Cluster, pool) {
			return findings
		}
		findings = slices.Clone(findings)
		wave, found := scaledown.ActivityOf(c.Cluster, pool).Wave()
		if i := slices.IndexFunc(findings, isUnhinderedDrift); i >= 0 {
			findings[i].Remedies = c.poolOfWave(pool, wave).waitingDriftRemedies(findings[i].Key)
		}
		switch past := scaledown.TurnoverOf(c.Cluster, pool); {
		case past != nil && past.Replacements.Count > len(wave.Departures) && scaledown.IsLargePart(past.Replacements.Count, past.Size):
			findings = append(findings, c.poolOf(pool, past).recordedFinding())
		case found && wave.IsOver():
			f := c.poolOfWave(pool, wave).replacedFinding(wave)
			c.poolOf(pool, cmp.Or(past, &turnover.Pool{})).addEpisode(&f)
			findings = append(findings, f)
		}
		return findings
	}
}

// WaveAlternatives returns the settings that control the replacement of a large part of a NodePool, if there is one.
func (c Cluster) WaveAlternatives(pool string) []check.Remedy {
	wave, found := scaledown.ActivityOf(c.Cluster, pool).Wave()
	if !found || c.Karpenter.Pools[pool] == nil {
		return nil
	}
	return c.poolOfWave(pool, wave).alternatives(wave.Example())
}

func isUnhinderedDrift(f check.Finding) bool {
	return f.Code == report.DriftQueued && len(f.Remedies) == 0
}

func (c Cluster) poolOfWave(pool string, wave scaledown.Wave) replacedPool {
	return c.poolOf(pool, &turnover.Pool{NodePool: pool, Size: wave.Size})
}

// waitingDriftRemedies returns the remedies for a pool whose drifted nodes wait. Only a mistake in the budgets, or an image that
// changes by itself, needs a fix.
func (p replacedPool) waitingDriftRemedies(drift string) []check.Remedy {
	remedies := append(p.budgetCorrections(turnover.Drifted, p.cluster.At), p.pinFixes(drift)...)
	if len(remedies) == 0 {
		remedies = []check.Remedy{check.Wait("Karpenter replaces the drifted nodes as the budgets allow.")}
	}
	return append(remedies, p.driftWindowAlternatives()...)
}

func (p replacedPool) pinFixes(drift string) (fixes []check.Remedy) {
	for _, fix := range scaledown.PinImage(p.cluster, p.nodePool, drift) {
		fixes = append(fixes, scaledown.RedirectToSource(p.cluster, fix))
	}
	return fixes
}

func (p replacedPool) driftWindowAlternatives() []check.Remedy {
	return asAlternatives(p.nightlyWindowFixes(karpenter.Drifted), "Updates then wait for that window.")
}

// alternatives returns the settings that control a departure, the least invasive first.
func (p replacedPool) alternatives(departure scaledown.Departure) []check.Remedy {
	if corrections := p.budgetCorrections(departure.Reason, departure.At.Time); len(corrections) > 0 {
		return asAlternatives(corrections, "")
	}
	switch departure.Reason {
	case turnover.Drifted:
		all := append(asAlternatives(p.pinFixes(departure.Drift), "Security updates then wait for you."), p.driftWindowAlternatives()...)
		if len(all) == 0 {
			return check.Alternatives("To choose another time, change the schedule of the budget that limits Drifted.")
		}
		return all
	case turnover.Underutilized:
		settings := p.nodePool.Disruption()
		if !settings.ConsolidateAfter.Set || settings.ConsolidationPolicy == karpenter.WhenEmpty {
			return nil
		}
		const harm = "Idle capacity then stays longer."
		longer := fmt.Sprintf("To move pods less often, raise consolidateAfter from %s. %s", check.FormatDuration(settings.ConsolidateAfter.Duration), harm)
		return append(check.Alternatives(longer), asAlternatives(append(p.whenEmptyPolicyFixes(), p.nightlyWindowFixes(karpenter.Underutilized)...), harm)...)
	case turnover.Expired:
		if age, expires := scaledown.ExpireAfterOf(p.nodePool); expires {
			return check.Alternatives("To renew nodes less often, raise expireAfter from " + age + ". That change replaces them once more.")
		}
	case turnover.Interrupted:
		return check.Alternatives("If spot capacity was reclaimed, allow more instance types and zones, or use on-demand nodes, which cost more.")
	}
	return nil
}

func asAlternatives(fixes []check.Remedy, harm string) []check.Remedy {
	for i := range fixes {
		fixes[i].Alternative = true
		fixes[i].Summary = check.Sentences(fixes[i].Summary, harm)
	}
	return fixes
}

// replacedFinding reports a wave that is over. It is never proven, because only their times link the new nodes to the old ones.
func (p replacedPool) replacedFinding(wave scaledown.Wave) check.Finding {
	example := wave.Example()
	replaced := len(wave.Departures)
	headline := fmt.Sprintf("%d of %s %s replaced, last at %s", replaced, check.Plural(wave.Size, "node"), check.Verb(replaced, "was", "were"), p.cluster.Clock(wave.Departures[replaced-1].At.Time))
	f := check.NewFinding(report.NodesReplaced, report.Likely, report.Subject{Kind: "NodePool", Name: p.NodePool},
		fmt.Sprintf("In NodePool %s, %s: %s.", p.NodePool, headline, example.ReasonText()))
	for _, departure := range wave.Departures[max(0, replaced-scaledown.MaxNamed):] {
		f.Because = append(f.Because, departure.Evidence)
	}
	f.Headline = headline
	p.addCause(&f, example)
	return f
}

// addCause sets the cause of a finding about replaced nodes, and the settings that control it.
func (p replacedPool) addCause(f *check.Finding, example scaledown.Departure) {
	f.ShortFix = settingsByReason[example.Reason]
	f.Reason = example.Reason
	f.Key = example.Drift
	f.Figures = []report.Figure{report.FigureCause.Row(example.CauseText())}
	f.Remedies = append([]check.Remedy{check.NoChange("Nothing is needed if the workloads tolerate that.")}, p.alternatives(example)...)
	if corrections := p.budgetCorrections(example.Reason, example.At.Time); len(corrections) > 0 {
		f.Remedies = append(corrections, asAlternatives(p.pinFixes(example.Drift), "Security updates then wait for you.")...)
	}
	if example.Reason == turnover.Deleted {
		f.Remedies = p.unknownReasonFixes()
		if age, expires := scaledown.ExpireAfterOf(p.nodePool); expires {
			f.Remedies = append(f.Remedies, check.Instead("If they expired, raise expireAfter from "+age+". That change replaces the nodes once more."))
		}
	}
}

// settingsByReason name what controls the removals, for a table.
var settingsByReason = map[report.Reason]string{turnover.Underutilized: "consolidateAfter", turnover.Drifted: "budget for Drifted", turnover.Expired: "expireAfter"}

// recordedFinding reports the replacements that Karpenter's metrics count, if they are too few for high turnover.
func (p replacedPool) recordedFinding() check.Finding {
	recorded := p.Replacements
	headline := fmt.Sprintf("%s replaced in %s, last at %s", check.Plural(recorded.Count, "node"), check.Duration(p.Window()), p.cluster.Clock(recorded.Last.Time))
	f := check.NewFinding(report.NodesReplaced, report.Likely, report.Subject{Kind: "NodePool", Name: p.NodePool},
		fmt.Sprintf("In NodePool %s, %s: %s.", p.NodePool, headline, scaledown.DisruptionsText(p.Nodes)), p.disruptionEvidence()...)
	f.Headline = headline
	p.addEpisode(&f)
	p.addCause(&f, scaledown.Departure{Reason: p.MainReason, At: recorded.Last})
	return f
}

// addEpisode gives a finding the times of the replacements, if a history has them.
func (p replacedPool) addEpisode(f *check.Finding) {
	if p.Replacements.Count == 0 {
		return
	}
	f.Episode = new(p.Replacements)
	hasStopped := !p.ByExpiry && p.cluster.At.Sub(p.Replacements.Last.Time) > report.CurrentFor
	if hasStopped || f.Code == report.NodesReplaced {
		f.Phase = report.PhaseOver
	}
}
