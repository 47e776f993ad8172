package dump

// Its events name no object, and its logs are a few selected lines, so neither is read.
var insights = layout{
	name: "Insights archive",
	rules: []rule{
		{pattern: "config/node/*.json", read: objectsOf("Node")},
		{pattern: "config/pod/*/*.json", read: objectsOf("Pod")},
	},
	finish: func(r *reading) { r.builder.Incomplete("an Insights archive keeps only some pods", "Pod") },
}
