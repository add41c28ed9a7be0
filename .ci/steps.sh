# shellcheck shell=bash
# Runs the named steps of .ci/run and .ci/full, and reports their results and times. A script sources
# this file from the root of the repository, calls begin_steps, runs its steps and calls end_steps.

test_summary='^[0-9]+% tests passed, '  # This is the last line of ctest.
reason='^MISMATCH|^PROBLEM|: Failure$|^Traceback|(ERROR|WARNING): [A-Z][a-z]+Sanitizer|: (error|warning): '

# begin_steps SCRIPT LOG_FOLDER [STEP...]: selects the steps, which are all of them if none is named.
begin_steps() {
  local script=$1 name
  logs=$PWD/$2
  shift 2
  selected=" $* "
  for name in "$@"; do
    grep -qE "^[^#]*\b(step|background_step) $name " "$script" ||
      { echo "ci: $script has no step '$name'" >&2; exit 2; }
  done
  rm -rf "$logs"
  mkdir -p "$logs/times"
  # Steps run side by side, so they record their results in files. A step that has started counts as
  # failed until it has recorded that it passed.
  touch "$logs"/{skips,started,passed,reasons,summary,times/steps}
  export HOLDFAST_SKIP_LOG=$logs/skips
  export HOLDFAST_SEED=${HOLDFAST_SEED:-1}
  SECONDS=0
}

is_selected() { [[ $selected == "  " || $selected == *" $1 "* ]]; }

# step_needs STEP OTHER...: selects the other steps too if the first one is selected.
step_needs() { [[ $selected != *" $1 "* ]] || selected+="${*:2} "; }

has_failed_step() { grep -qvxFf "$logs/passed" "$logs/started"; }

# step NAME COMMAND...: runs the command with a time limit, shows how it ended, and returns whether it
# passed. A step also fails if tools/build reported a warning in it.
step() {
  local name=$1 log=$logs/$1.log started=$SECONDS status=0 timeout_s=${CI_STEP_TIMEOUT_S:-3600}
  shift
  is_selected "$name" || return 0
  echo "$name" >>"$logs/started" || kill $$
  HOLDFAST_TIME_LOG=$logs/times/steps tests/timed "$name" env "HOLDFAST_TIME_LOG=$logs/times/$name" \
    timeout --kill-after=20 "$timeout_s" "$@" </dev/null >"$log" 2>&1 || status=$?
  if [ $status = 0 ] && grep -q '^build: .* was built with warnings$' "$log"; then status=warnings; fi
  grep -E "$test_summary" "$log" >>"$logs/summary"
  if [ $status = 0 ]; then
    echo "$name" >>"$logs/passed"
    printf '== %s: passed in %d s\n%s\n' "$name" $((SECONDS - started)) "$(tail -n 4 "$log")"
    return 0
  fi
  grep -hE -A6 "$reason" "$log" | cut -c1-300 | head -n 40 >>"$logs/reasons"
  grep -vE '^ *[0-9]+/[0-9]+ Test .* Passed |^ *Start +[0-9]+: ' "$log" | tail -n 80
  [ $status != 124 ] || echo "ci: $name ran past $timeout_s s"
  echo "== $name: FAILED ($status) after $((SECONDS - started)) s; whole log: ${log#"$PWD"/}"
  return 1
}

# Tests often wait for servers and disks. A step with the lowest priority uses that idle time.
background_step() { step "$1" nice -n 19 "${@:2}"; }

# print_times TITLE FILE: prints the records of tests/timed.
print_times() {
  printf '\n%6s %6s  %s\n' 'wall s' 'CPU s' "$1"
  awk '/^[0-9]+ [0-9]+ [0-9]+ / {
    name = $0; sub(/^[0-9]+ [0-9]+ [0-9]+ /, "", name); printf "%6d %6d  %s\n", $1, $2 + $3, name
  }' "$2"
}

# Prints the times and the failures, and exits with 1 if a step has failed.
end_steps() {
  local file failed
  for file in "$logs"/times/*; do
    [ "${file##*/}" = steps ] || print_times "test in step ${file##*/}" <(sort -rn "$file")
  done
  print_times step "$logs/times/steps"
  cat "$logs/summary"
  if failed=$(grep -vxFf "$logs/passed" "$logs/started"); then
    printf 'ci: FAILED after %d s:\n%s\n' $SECONDS "$failed"
    cat "$logs/reasons"
    echo "on $(nproc) processors, $(free -m | awk '/^Mem/ {print $2}') MB, $(ulimit -n) files," \
      "$(redis-server --version | cut -d' ' -f1-3)"
    exit 1
  fi
  echo "ci: $(paste -sd ' ' "$logs/passed") passed in $SECONDS s"
  exit 0
}
