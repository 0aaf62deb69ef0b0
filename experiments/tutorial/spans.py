"""Writes shop/spans.csv, the synthetic traces of docs/tutorial.md."""

import random
from pathlib import Path

REQUESTS = 1000
RATE = 5
# Each call has a service, an operation and its median time in microseconds.
READ = ("catalog", "GET /item", 20_000)
PAY = ("payments", "POST /charge", 60_000)

rng = random.Random(1)
rows = ["trace_id,span_id,parent_id,service,name,start_us,duration_us"]
start = 1_700_000_000_000_000
for trace in range(1, REQUESTS + 1):
    start += round(1e6 * rng.expovariate(RATE))
    page, calls = ("POST /order", [READ, PAY]) if rng.random() < 0.2 else ("GET /product", [READ])
    now = start + 2_000
    for span, (service, operation, median) in enumerate(calls, 2):
        duration = round(median * rng.lognormvariate(0, 0.4))
        rows.append(f"{trace},{span},1,{service},{operation},{now},{duration}")
        now += duration + 500
    rows.append(f"{trace},1,,web,{page},{start},{now - start}")
(Path(__file__).parent / "shop/spans.csv").write_text("\n".join(rows) + "\n")
