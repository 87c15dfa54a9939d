-- => 20|0
\setenv MONTH :month
\! pg_dump --data-only -t "global_state.$MONTH" | awk '/trade.settled/ {rows++; odd += !/"path": "\/gold"/ || $14 == "\\N"} END {print rows "|" odd}' FS='\t'
