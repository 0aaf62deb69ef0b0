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
# Besides the seeds, it starts from the repository's own files.
length=4096
without_comments() { for file; do grep -v -e '^#' -e '^$' "$file" > "corpus/$parser/${file##*/}"; done; }
case "$parser" in
  scenario) without_comments ../../experiments/scenarios/{,*/}*.toml ../../tests/libraries/scenario/*.toml ;;
  stack) without_comments ../../experiments/stacks/{,*/}*.toml; length=8192 ;;
  campaign) without_comments ../../experiments/campaigns/*.toml; sed -i -E 's|"[./a-z]*scenarios/[^"]*"|"world.toml"|g' corpus/campaign/*.toml ;;
  original) without_comments ../../datasets/parameters/*.toml ;;
  trial) { cat seeds/trial/right-services; echo "=== stack"; grep -v -e '^#' -e '^$' ../../experiments/stacks/default.toml; } > corpus/trial/default; length=10000 ;;
  stored)
    length=50000
    for file in ../stored/*/*.gz; do
      name="${file#../stored/}"
      { echo "${name%.gz}"; gzip -dc "$file"; } > "corpus/stored/${name//\//-}"
    done ;;
esac
HMS_PARSER="$parser" exec "${CARGO_TARGET_DIR:-target}/release/parsers" "corpus/$parser" "seeds/$parser" \
  -max_total_time="$seconds" -max_len="$length" -timeout=20 -rss_limit_mb=2048 -artifact_prefix="artifacts/$parser/" "${@:3}"
