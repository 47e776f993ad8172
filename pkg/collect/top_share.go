package collect

// ShareDebugPods returns a request that reads through the debug pods of t on the nodes that have one. Do not use t while it is collected.
func (t *Top) ShareDebugPods(want Request) Request {
	want.running = t.streams
	return want
}

// DebugPodSerials returns a number for each node of the last reading, which changes when another debug pod has taken over.
func (t *Top) DebugPodSerials() map[string]int {
	if t.streams == nil {
		return nil
	}
	return t.streams.Serials()
}
