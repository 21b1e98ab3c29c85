# Reads the groups of checks, and the names of single steps, from the arguments of the script.
all_groups='quick core clients packages slow seeds'
groups= named=
for word in ${*:-quick core clients packages}; do
  if [[ " $all_groups " == *" $word "* ]]; then groups+=" $word"; else named+=" $word"; fi
done

# has GROUP...: succeeds if one of these groups is to run.
has() {
  local group
  for group in "$@"; do [[ " $groups " == *" $group "* ]] && return; done
  false
}
