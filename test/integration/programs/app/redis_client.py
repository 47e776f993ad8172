"""redis_client.py fill KEYS PAUSE | snapshot KEYS: writes values of 256 KiB to the Redis of its pod, and starts over when Redis restarts."""
import _socket  # socket takes seconds to import under emulation
import sys
import time


def call(command):
    server.sendall(command.encode() + b"\r\n")
    reply = server.recv(1000)
    if not reply:
        raise OSError("closed")
    return reply


def write(keys, version):
    """Returns whether Redis accepted every value."""
    call(f"SETRANGE template 260000 {version}")
    return all([call(f"COPY template key{key} REPLACE").startswith(b":1") for key in keys])


def fill(keys, pause):
    """Adds keys for ever. It is steady once that many were accepted, and fails if Redis is full before that."""
    accepted = 0
    for key in range(10**9):
        if accepted == keys:
            print("steady", flush=True)
        if write([key], 0):
            accepted += 1
        elif accepted < keys and call("SET full 1").startswith(b"-OOM"):
            print("failed", flush=True)
            time.sleep(5)
        time.sleep(pause if accepted <= keys else max(pause, 1))


def snapshot(keys):
    """Rewrites every key while a snapshot is saved. It is steady if none was lost."""
    write(range(keys), 0)
    time.sleep(20)
    call("BGSAVE")
    if write(range(keys), 1) and int(call("DBSIZE")[1:]) > keys:
        print("steady", flush=True)
    while call("PING"):
        time.sleep(5)


while True:
    try:
        server = _socket.socket()
        server.connect(("127.0.0.1", 6379))
        if sys.argv[1] == "fill":
            fill(int(sys.argv[2]), float(sys.argv[3]))
        else:
            snapshot(int(sys.argv[2]))
    except OSError:
        time.sleep(3)
