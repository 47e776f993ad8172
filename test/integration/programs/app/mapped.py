"""Reads 300 random rows of a mapped SQLite database of 160 MiB every 2 s, and reports every 10 s the percentage that waited for the disk."""
import _sqlite3  # sqlite3 takes seconds to import under emulation
import resource
import time

ROWS = 2560
db = _sqlite3.connect("/scratch/items.db", isolation_level=None)
db.executescript(f"""
    pragma page_size = 65536; pragma journal_mode = off; pragma synchronous = off; pragma mmap_size = {2**28};
    create table if not exists items as
        with recursive ids(id) as (select 1 union all select id + 1 from ids limit {ROWS}) select id, zeroblob(60000) pad from ids""")
db.execute("select sum(id) from items").fetchone()
while True:
    faults = resource.getrusage(resource.RUSAGE_SELF).ru_majflt
    for _ in range(5):
        db.execute(f"""
            with recursive picks(row) as (select 1 union all select 1 + abs(random()) % {ROWS} from picks limit 300)
            select max(substr(pad, -1)) from picks join items on items.rowid = row""").fetchone()  # an id is only one page of its row
        time.sleep(2)
    print("misses", (resource.getrusage(resource.RUSAGE_SELF).ru_majflt - faults) // 15, flush=True)
