containerStatuses:
- name: app
  lastState:
    terminated:
      exitCode: 137
      finishedAt: "2026-01-05T10:10:30Z"
      reason: OOMKilled
      startedAt: "2026-01-05T10:10:00Z"
  restartCount: 4
  state:
    waiting:
      reason: CrashLoopBackOff
