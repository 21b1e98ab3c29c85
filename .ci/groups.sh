# Reads the groups of checks from the arguments of the script.
groups=${*:-quick core clients packages}
for group in $groups; do
  [[ $group =~ ^(quick|core|clients|packages|slow|seeds)$ ]] ||
    { echo "There is no group $group. The groups are quick, core, clients, packages, slow and seeds." >&2 && exit 2; }
done

# has GROUP...: succeeds if one of these groups is to run.
has() {
  local group
  for group in "$@"; do [[ " $groups " == *" $group "* ]] && return; done
  false
}
