"""The load and the faults of the REST application. They were fixed before its first import."""

from system import Fault, Traffic

SERVICE = "money"
DATABASE = "postgresql"
PORT = 8000
"""The proxy's port in the configurations. The replicas have the next ones."""
REPLICAS = 3
WORKERS = 2
BILLS = 20
QUERY_DELAY = 0.04
"""Added to each query, so that a surge exhausts the workers before the machine's cores."""
PATIENCE = 5
TRAFFIC = Traffic(seed=1, rate=8, writes=0.2)
TRACED_SECONDS = 150
SECONDS = 24
PAIRS = 2
SEARCH_SEEDS = (1, 2, 3)

READS = {"/bills/{bill}": 50, "/members/{member}": 20, "/members": 20, "": 10}
"""The paths of GET requests below a project, with their weights. Each also takes a write."""
WRITES = {("PUT", "/bills/{bill}"): 60, ("PUT", "/members/{member}"): 20, ("POST", "/bills"): 20}

FAILING_REPLICA = Fault("cut-off", SERVICE, 0, 1, 3, 15)
SURGE = Fault("surge", SERVICE, None, 5, 3, 10)
FAULTS = (
    FAILING_REPLICA,
    Fault("down", SERVICE, 0, 1, 3, 12),
    Fault("hang", SERVICE, 0, 1, 3, 15),
    Fault("stall", SERVICE, None, 1, 3, 4),
    Fault("cut-off", SERVICE, None, 1, 3, 5),
    Fault("lock", DATABASE, None, 1, 3, 4),
    Fault("slow-queries", DATABASE, None, 0.06, 3, 15),
    SURGE,
)
