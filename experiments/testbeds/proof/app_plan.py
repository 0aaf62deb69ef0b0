"""The bookshop's sizes, load and faults. Times are in seconds.

Do not ease a fault for the sake of a patch or a verdict.
"""

from dataclasses import dataclass

from system import Fault, Traffic


@dataclass(frozen=True)
class Service:
    """`port` is the proxy's in the configurations, and those of the replicas follow it."""

    name: str
    wsgi: str
    port: int
    replicas: int
    processes: int
    threads: int

    def replica_port(self, number: int) -> int:
        return self.port + 1 + number


STOREFRONT = Service("storefront", "storefront:app", 8000, replicas=2, processes=1, threads=8)
CATALOG = Service("catalog", "catalog.wsgi", 8100, replicas=3, processes=2, threads=1)
SERVICES = (STOREFRONT, CATALOG)
DATABASE = "postgresql"
CACHE = "redis"
LIST_ROUTE = "GET /api/books"
BOOK_ROUTE = "GET /api/books/<int:book_id>"

TRAFFIC = Traffic(seed=1, rate=8, writes=0.2)
PATIENCE = 10
QUERY_DELAY = 0.02
"""Added to every query, so that a surge exhausts the workers before the machine's cores."""
LOAD_SECONDS = 28
PAIRS = 2

FAULTS = (
    Fault("down", CATALOG.name, replica=0, strength=1, at=4, length=15),
    Fault("hang", CATALOG.name, replica=1, strength=1, at=4, length=15),
    Fault("cut-off", CATALOG.name, replica=2, strength=1, at=4, length=15),
    Fault("lock", DATABASE, replica=None, strength=1, at=4, length=6),
    Fault("stall", CATALOG.name, replica=None, strength=1, at=4, length=4),
    Fault("slow-queries", DATABASE, replica=None, strength=0.1, at=4, length=15),
    Fault("surge", STOREFRONT.name, replica=None, strength=8, at=4, length=6),
    Fault("broken-route", CATALOG.name, None, strength=1, at=4, length=15, route=LIST_ROUTE),
    Fault("broken-main-route", CATALOG.name, None, strength=1, at=4, length=15, route=BOOK_ROUTE),
    Fault("cache-down", CACHE, replica=None, strength=1, at=4, length=10),
    Fault("broken-storefront", STOREFRONT.name, replica=0, strength=1, at=4, length=15),
    Fault("rejects", CATALOG.name, replica=1, strength=1, at=4, length=15),
)
