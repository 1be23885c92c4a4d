# The keys and certificates of instances, after the functions of change.sh. New ones are prepared in `tls/ROLE/next`, where
# only we can read a key, and are complete when it has a `manifest`. No function prints a key.

# begin_next ROLE: an empty folder for the new files. A service that watches `tls/ROLE` stops at a folder that it can't list.
begin_next() {
    mkdir -p -- "tls/$1"
    rm -rf -- "tls/$1/next"
    mkdir -m 755 -- "tls/$1/next"
}

# make_key ROLE PREFIX CONFIGURATION: makes PREFIXkey.pem and PREFIXrequest.pem
make_key() {
    at=tls/$1/next/$2
    printf %s "$3" >"${at}request.conf"
    (umask 077 && told '' openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:named_curve \
        -out "${at}key.pem")
    told '' openssl req -new -sha256 -key "${at}key.pem" -config "${at}request.conf" -out "${at}request.pem"
}

# print_requests ROLE: prints the request of the instance, a line `client`, and that of the client certificate
print_requests() {
    cat -- "tls/$1/next/request.pem"
    echo client
    [ ! -f "tls/$1/next/client-request.pem" ] || cat -- "tls/$1/next/client-request.pem"
}

# receive ROLE: adds the files of a tar on standard input
receive() {
    at=tls/$1/next
    [ -d "$at" ] || die "$at is missing; help: run esapply again, which makes a new key"
    (umask 077 && cat >"$at/sent")
    whole "$at/sent"
    tar -xpof "$at/sent" -C "$at"
    rm -f -- "$at/sent"
}

# copy_key ROLE FILE USER: takes the key from a file of the current generation
# shellcheck disable=SC2154 # current_user sets $runs_as
copy_key() {
    current_user "$1" "$3"
    (umask 077 && as_user "$runs_as" sed -n '/-----BEGIN .*PRIVATE KEY-----/,/-----END .*PRIVATE KEY-----/p' \
        "conf/$1/current/$2" >"tls/$1/next/key.pem")
    [ -s "tls/$1/next/key.pem" ] || die "conf/$1/current/$2 has no private key in PEM"
}

# share_key ROLE: lets es_cluster present the certificate of the instance
share_key() {
    for file in key.pem certificate.pem; do cp -- "tls/$1/next/$file" "tls/$1/next/client-$file"; done
}

# complete_next ROLE: joins keys and certificates
complete_next() (
    cd "tls/$1/next" || exit
    umask 077
    cat key.pem certificate.pem >keystore.pem
    set -- key.pem certificate.pem keystore.pem
    if [ -f client-certificate.pem ]; then
        cat client-key.pem client-certificate.pem >client.pem
        set -- "$@" client.pem client-certificate.pem
    fi
    sha256sum -- "$@" >.tmp-manifest
    mv -f -- .tmp-manifest manifest
)

# record_replaced ROLE: keeps what the running process has read, until it is known to have read the new files
record_replaced() {
    at=tls/$1
    mkdir -p -- "$at"
    if ! is_recorded "$1" || [ ! -L "conf/$1/current/tls" ]; then
        rm -rf -- "$at/replaced"
    elif [ ! -d "$at/replaced" ]; then
        rm -rf -- "$at/.tmp-replaced"
        mkdir -- "$at/.tmp-replaced"
        for file in certificate.pem trusted.pem; do [ ! -f "$at/$file" ] || cp -- "$at/$file" "$at/.tmp-replaced/$file"; done
        settle_all "$at"
        mv -- "$at/.tmp-replaced" "$at/replaced"
    fi
}

# trust ROLE: writes the trusted CAs from standard input, unless the file has them
trust() {
    at=tls/$1
    cat >"$at/.tmp-trusted.pem"
    whole "$at/.tmp-trusted.pem"
    if cmp -s -- "$at/.tmp-trusted.pem" "$at/trusted.pem"; then
        rm -f -- "$at/.tmp-trusted.pem"
    else
        settle "$at/.tmp-trusted.pem"
        mv -f -- "$at/.tmp-trusted.pem" "$at/trusted.pem"
    fi
    settle "$at"
}

# install_next ROLE USER: puts the prepared files into place. Services watch them, so all are written before the first rename.
install_next() (
    current_user "$1" "$2"
    cd "tls/$1" || exit
    # A repeated operation finds them in place.
    [ -f next/manifest ] || exit 0
    files=
    for file in key.pem certificate.pem keystore.pem client.pem client-certificate.pem manifest; do
        rm -f -- ".tmp-$file"
        if [ ! -f "next/$file" ]; then
            rm -f -- "$file"
            continue
        fi
        (umask 077 && cat -- "next/$file" >".tmp-$file")
        case $file in *certificate.pem) chmod 644 ".tmp-$file" ;; *.pem) own "$runs_as" ".tmp-$file" ;; esac
        files="$files $file"
    done
    settle_all .
    for file in $files; do mv -f -- ".tmp-$file" "$file"; done
    settle .
    rm -f -- next/manifest
    rm -rf -- next
)

# accept_tls ROLE
accept_tls() {
    rm -rf -- "tls/$1/replaced"
    settle "tls/$1"
}
