# Writes the platform's description, after the functions of change.sh.

# describe NAME: unpacks the files from a tar on standard input into a folder of their own, points `description/current`
# at it, and removes the one before. A reader finds the old files or the new ones, never a part.
describe() {
    [ -d description ] || mkdir description
    cd description
    if [ ! -d "$1" ]; then
        discard_leftovers .tmp-*
        cat >.tmp-sent
        whole .tmp-sent
        mkdir .tmp-new
        tar -xof .tmp-sent -C .tmp-new
        rm -f -- .tmp-sent
        settle_all .tmp-new
        mv -- .tmp-new "$1"
    fi
    replace_link "$1" ./current
    settle .
    for old in *; do
        case $old in current | "$1") ;; *) rm -rf -- "$old" ;; esac
    done
}

# undescribe: removes the description. After an interruption the next plan finds the rest as a leftover.
undescribe() {
    [ -e description ] || return 0
    discard_leftovers .tmp-description
    mv -- description .tmp-description
    settle .
    rm -rf -- .tmp-description
}
