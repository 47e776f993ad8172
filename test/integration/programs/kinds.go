package main

// unpackLargeWindow decompresses a frame with a window of 128 MiB, and 1,200 blocks that each repeat one byte 128 Ki times.
const unpackLargeWindow = `perl -e 'print "\x28\xb5\x2f\xfd\0\x88", "\x02\0\x10z" x 1199, "\x03\0\x10z"' | zstd -dc > /dev/null && echo steady`

// holdTable keeps 96 MiB in use.
const holdTable = `exec perl -e '$| = 1; vec($table, (96 << 20) - 1, 8) = 1; while (1) { print "steady\n"; sleep 5 }'`

// kinds have one plain demand each, and differ in how a fix reaches the pod and how verify follows it.
var kinds = []incident{
	{
		name: "nightly", kind: cronJob, memory: "64Mi", program: unpackLargeWindow,
		cause: demand, cheapest: "140Mi",
		truth: "Each Job of a CronJob unpacks an archive with a window of 128 MiB. Cure: 140Mi in its jobTemplate.",
	},
	{
		name: "seed", init: true, memory: "64Mi", program: unpackLargeWindow,
		cause: demand, cheapest: "140Mi",
		truth: "An init container unpacks the same archive. Cure: 140Mi for it, and no change of the main container.",
	},
	{
		name: "table", kind: statefulSet, memory: "64Mi", program: holdTable, judge: repeats,
		cause: demand, cheapest: "104Mi",
		truth: "The pod of a StatefulSet holds 96 MiB and is never Ready for long, which blocks its rollout. Cure: 104Mi, and deleting that pod.",
	},
	scratch,
}

var scratch = incident{
	name: "scratch", kind: barePod, memory: "64Mi", program: holdTable, judge: repeats,
	cause: demand, cheapest: "104Mi", lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byResizeIfSafe},
	truth: "A pod without a controller holds 96 MiB. Cure: 104Mi, in a copy if the kubelet does not resize a stopped container.",
}
