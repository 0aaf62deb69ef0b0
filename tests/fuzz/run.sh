#!/usr/bin/env bash
# Fuzzes one parser: tests/fuzz/run.sh PARSER [SECONDS [OPTIONS OF LIBFUZZER]]
set -euo pipefail
cd "$(dirname "$0")"
parser="${1:?name a parser: one of the folders in tests/fuzz/seeds}"
seconds="${2:-600}"
# The versions that the command is built with.
cp ../../Cargo.lock .
RUSTC_WRAPPER="$PWD/instrument.sh" cargo build --release
mkdir -p "corpus/$parser" "artifacts/$parser"
HMS_PARSER="$parser" exec "${CARGO_TARGET_DIR:-target}/release/parsers" "corpus/$parser" "seeds/$parser" \
  -max_total_time="$seconds" -max_len=4096 -timeout=20 -rss_limit_mb=2048 -artifact_prefix="artifacts/$parser/" "${@:3}"
