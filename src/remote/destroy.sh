# Removes what es_cluster made on a host, after the functions of change.sh, moves.sh and systemd.sh. When this is
# interrupted, the next run does the rest: the record of the destruction goes last.

none_runs() {
    for record in run/*.proc; do
        role=${record#run/}
        role=${role%.proc}
        ! is_recorded "$role" || die "$role is still running; help: run the same command again"
    done
}

# drop_units NAME: removes the units of all instances
drop_units() {
    [ -d /run/systemd/system ] && is_root || return 0
    for unit in "$units/$1:"*.service; do remove_unit "${unit##*/}"; done
}

# drop_settings FILE: removes one of our files among the settings of the system
drop_settings() { ! is_root || erase "$1"; }

# read_claim: sets $claim to that of the run that has the lock
read_claim() {
    claim=
    [ ! -r run/lock.owner ] || IFS= read -r claim <run/lock.owner || :
}

# remember_run: to be called first, for `still_ours`
remember_run() {
    read_claim
    ours=$claim
}

# still_ours: fails when the run that began this has lost the lock. Its controller may have died, and another run may
# be at work by now.
still_ours() {
    read_claim
    [ "$claim" = "$ours" ] || die "the run that began this has ended, so nothing more is deleted"
}

# remove_entry KIND PATH: deletes files, and data when $purge is set. A folder that tells what it is by its content is
# renamed first.
remove_entry() {
    case $1$purge in files* | datayes) ;; *) return 0 ;; esac
    still_ours
    case $2 in
        run/lock | run/lock.*) ;;
        */.tmp-*) rm -rf -- "$2" ;;
        conf/* | software/*)
            aside=${2%/*}/.tmp-old
            rm -rf -- "$aside"
            # A lost run may still be deleting here.
            mv -- "$2" "$aside" 2>/dev/null || [ ! -e "$2" ] || die "$2 can't be removed"
            rm -rf -- "$aside"
            ;;
        *) rm -rf -- "$2" ;;
    esac
}

# destroy PURGE OWN ROLES FOLDER…: deletes everything that es_cluster made; data and logs, and these folders outside the
# prefix, only with PURGE `yes`. Our lock stays held: its holder has the file open.
destroy() {
    purge=$1 own=$2 seen=$3
    shift 3
    for folder; do
        still_ours
        remove_outside "$folder"
    done
    each_entry "$own" remove_entry
    # Folders with other content stay.
    rmdir -- bin conf data install log software 2>/dev/null || :
    settle_all .
    still_ours
    rm -f -- run/lock run/lock.owner run/lock.last run/lock.wanted run/destroy
    rmdir -- run 2>/dev/null || :
    here=$PWD
    cd /
    rmdir -- "$here" 2>/dev/null || return 0
    # The default prefixes of sandbox hosts share these folders.
    case $here in /var/tmp/es_cluster/*/*) rmdir -- "${here%/*}" /var/tmp/es_cluster 2>/dev/null || : ;; esac
}
