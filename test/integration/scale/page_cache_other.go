//go:build unix && !linux

package main

func dropFromPageCache(string) error { return nil }
