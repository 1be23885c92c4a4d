# Kernel settings, after the functions of change.sh. Their file is outside the prefix; the plan lists it.

# keep_settings FILE: writes standard input to the file; removes the file if the input is empty
keep_settings() {
    is_root || die "only root can change kernel settings, and es_cluster runs as $(id -un)"
    keep_file "$1"
}

# set_kernel FILE VALUE: sets a value and reads it again, because some kernels accept a write and ignore it
set_kernel() {
    [ -e "$1" ] || die "$1: this kernel has no such setting"
    # In braces, so that the shell's own error for a file that it can't open is hidden too.
    { printf '%s\n' "$2" >"$1"; } 2>/dev/null ||
        die "$1 can't be set to $2; help: in a container, set it on the machine itself; or take it out of \`allow\`, and if the next plan is refused, waive that refusal"
    value=$(cat -- "$1")
    [ "$value" = "$2" ] || die "the kernel has set $1 to $value instead of $2"
}
