package dump

// Its events name no object, and its logs are a few selected lines, so neither is read.
var insights = layout{
	name: "Insights archive",
	rules: []rule{
		{pattern: "config/node/*.json", read: readObjectsOfKind("Node")},
		{pattern: "config/pod/*/*.json", read: readObjectsOfKind("Pod")},
	},
	finish: func(r *reading) { r.builder.Incomplete("an Insights archive keeps only some pods", "Pod") },
}
