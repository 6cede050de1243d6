#!/bin/bash
# Copies the output of lab tests, but writes each test's title together with the line after it. When make -j runs
# several parts, a result then stays below its own title.
title=
while IFS= read -r line || [ -n "$line" ]; do
  if [[ $line == Test*... ]]; then
    title+=$line$'\n'
  elif [ -n "$title" ]; then
    cat <<<"$title$line" # bash itself would write each line separately
    title=
  else
    printf '%s\n' "$line"
  fi
done
printf %s "$title"
