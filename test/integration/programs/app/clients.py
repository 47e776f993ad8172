"""clients.py subscribe COUNT | browse MIB | burst COUNT: clients of the server in their pod. They start over when it restarts."""
import _socket  # socket takes seconds to import under emulation
import sys
import time


def connect(port, receive_buffer=0):
    server = _socket.socket()
    if receive_buffer:
        server.setsockopt(_socket.SOL_SOCKET, _socket.SO_RCVBUF, receive_buffer)
    server.connect(("127.0.0.1", port))
    return server


def read_all(server):
    chunks = []
    while chunk := server.recv(2**18):
        chunks.append(chunk)
    server.close()
    return b"".join(chunks)


def subscribe(count):
    """Subscribers that never read."""
    subscribers = [connect(7000, 8192) for _ in range(count)]
    while True:
        time.sleep(2)
        subscribers[0].send(b".")  # fails once the server is gone


def browse(mib):
    """Fetches that much through the proxy at about 3 MiB a second, and is the origin server too."""
    origin = _socket.socket()
    origin.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
    origin.bind(("127.0.0.1", 8000))
    origin.listen(8)
    page = b"p" * 2**18
    for number in range(4 * mib):
        proxy = connect(3128)
        proxy.sendall(b"GET http://127.0.0.1:8000/%d HTTP/1.0\r\n\r\n" % number)
        origin.settimeout(20)
        request = _socket.socket(fileno=origin._accept()[0])
        request.recv(4096)
        request.sendall(b"HTTP/1.0 200 OK\r\nCache-Control: max-age=86400\r\nContent-Length: %d\r\n\r\n%s" % (len(page), page))
        request.close()
        if not read_all(proxy).endswith(page):
            raise OSError("cut short")
        time.sleep(1 / 16)
    print("steady", flush=True)
    time.sleep(10**8)


def burst(count):
    """Sends that many FastCGI requests at once, every 15 s."""

    def record(kind, body):
        return bytes([1, kind, 0, 1, 0, len(body), 0, 0]) + body

    pairs = {b"SCRIPT_FILENAME": b"/app/page.php", b"REQUEST_METHOD": b"GET"}
    params = b"".join(bytes([len(name), len(value)]) + name + value for name, value in pairs.items())
    request = record(1, bytes([0, 1, 0, 0, 0, 0, 0, 0])) + record(4, params) + record(4, b"") + record(5, b"")
    while True:
        servers = [connect(9000) for _ in range(count)]
        for server in servers:
            server.sendall(request)
        print("steady" if all([b"rendered" in read_all(server) for server in servers]) else "failed", flush=True)
        time.sleep(15)


while True:
    try:
        globals()[sys.argv[1]](int(sys.argv[2]))
    except OSError:
        pass
    time.sleep(3)
