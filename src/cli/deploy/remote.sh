# shellcheck shell=sh
# What `eider cluster deploy` has each machine do. Lines before it set: action, dir, name, platform, program and
# library (digests of the files), token, roles, the options of each, such as $worker, keep_masters, units (yes: where
# they can be), and installed: the program, if it is this machine's own and need not be copied.
# Each line that it prints is an answer: "want PATH" (a file), "want token", "ROLE runs|started|...", "failed WHY".
# shellcheck disable=SC2154 # see above
set -fu
umask 022

fail() { echo "failed $*" | tr '\n' ' '; echo; exit 0; }

case $dir in
    /*) ;;
    "") if [ "$(id -u)" = 0 ]; then dir=/opt/eider; else dir=$HOME/.eider/deploy; fi ;;
    *) dir=$HOME/$dir ;;
esac
mine=$dir/machines/$name # homes may be shared between machines
home=$dir/$(echo "$program$library" | cut -c1-12,65-76)
eider=${installed:-$home/bin/eider}
here="$(uname -s) $(uname -m)"

# Runs a process, again when it dies, and ends with it when it is told to. Descriptor 9 is a lock that both hold.
# shellcheck disable=SC2016 # it is a text for another sh
keeper='
    state=$1; shift
    echo $$ >"$state.pid"
    stop=no; began=no
    trap "stop=yes; kill \$child" TERM
    while [ $stop = no ]; do
        "$@" --ready-fd 8 8>"$state.ready" &
        child=$!
        wait $child; code=$?
        [ $stop = no ] || wait $child
        if grep -q ports "$state.ready"; then began=yes; fi
        case $began$code in no* | yes0 | yes86) exit ;; esac # 86: a master that was removed
        sleep 1
    done'

is_free() { flock -n "$1.lock" true; }

wait_free() { # state tenths of a second
    left=$2
    until is_free "$1"; do
        [ "$left" -gt 0 ] || return 1
        left=$((left - 1))
        sleep 0.1
    done
}

# Where systemd runs, and we may, it keeps the processes, also when the machine starts again.
has_units=no
if [ "$units" = yes ] && [ "$(id -u)" = 0 ] && [ -d /run/systemd/system ]; then has_units=yes; fi

runs() { # role state
    if [ $has_units = yes ]; then
        systemctl -q is-active "eider-deployed-$1"
    else
        [ -e "$2.lock" ] && ! is_free "$2"
    fi
}

stop() { # role state
    if [ $has_units = yes ]; then
        systemctl -q disable --now "eider-deployed-$1"
        return
    fi
    pid=$(cat "$2.pid")
    kill "$pid" 2>/dev/null || kill -TERM "-$pid"
    wait_free "$2" 200 || { kill -KILL "-$pid"; wait_free "$2" 50; }
}

unit() { # what data-directory arguments more-lines
    cat <<END
[Unit]
Description=Eider $1
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
NotifyAccess=main
WatchdogSec=30
Environment="EIDER_DATA_DIR=$2"
ExecStart="$eider" $3
$4
Restart=on-failure
RestartPreventExitStatus=86
RestartSec=1
KillMode=mixed
TimeoutStopSec=5min
Delegate=yes
OOMPolicy=continue
TasksMax=infinity
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
END
}

install_unit() { # name; its text is the input
    sed 's/%/%%/g' >"/etc/systemd/system/$1.service"
    systemctl daemon-reload
    systemctl -q enable "$1" && systemctl restart "$1"
}

start_unit() { # role state options
    unit "$1" "$mine" "$1 --join-file \"$2.token\" --name $name $3" "StandardOutput=append:$2.log
StandardError=append:$2.log" | install_unit "eider-deployed-$1"
}

is_member() { [ -e "$mine/$1/cluster" ]; }
waited=no

start_keeper() { # role state options
    exec 9>"$2.lock"
    flock -n 9 || fail "somebody else is starting its $1"
    : >"$2.ready"
    # shellcheck disable=SC2086 # options are words
    EIDER_DATA_DIR=$mine setsid sh -c "$keeper" keeper "$2" "$eider" "$1" --join-file "$2.token" \
        --name "$name" $3 </dev/null >>"$2.log" 2>&1 &
    exec 9>&-
    left=600
    if [ $known = yes ] && [ "$how" = started ]; then left=200; fi
    if [ $waited = yes ]; then left=10; fi
    until grep -q ports "$2.ready"; do
        left=$((left - 1))
        if [ $left = 0 ] || is_free "$2"; then return 1; fi
        sleep 0.1
    done
}

start() { # role state options
    known=no
    if is_member "$1"; then known=yes; fi
    (umask 077; printf '%s\n' "$token" >"$2.token")
    if [ $has_units = yes ]; then start_unit "$@"; else start_keeper "$@"; fi
    started=$?
    rm -f "$2.token"
    # After a power failure the other machines may come at any time, and need this one.
    if [ $started != 0 ] && [ $known$has_units = yesno ] && [ "$how" = started ] && runs "$1" "$2"; then
        how="waits for a majority of the masters"
        waited=yes
    elif [ $started != 0 ]; then
        why=$(tail -n 1 "$2.log" | sed 's/^[^ ]*Z *[a-z]* *[^ ]* *//')
        if [ $has_units = yes ] || runs "$1" "$2"; then stop "$1" "$2"; fi
        fail "the $1 did not start: $why"
    fi
    printf '%s\n' "$home $3" >"$2.settings"
}

place() {
    [ "$here" = "$platform" ] || fail "this program is for $platform, and the machine is $here"
    for tool in flock setsid sha256sum; do
        command -v $tool >/dev/null || fail "it has no program $tool"
    done
    mkdir -p "$mine" || fail "$dir cannot be made: $(mkdir -p "$mine" 2>&1)"
    chmod 700 "$mine"
    [ -z "$installed" ] || return 0
    mkdir -p "$dir/files"
    wanted=no
    for file in $program $library; do
        if [ ! -e "$dir/files/$file" ]; then
            echo "want $dir/files/$file"
            wanted=yes
        fi
    done
    [ $wanted = no ] || exit 0
    mkdir -p "$home/bin" "$home/lib/eider"
    ln -f "$dir/files/$program" "$home/bin/eider"
    ln -f "$dir/files/$library" "$home/lib/eider/libduckdb.so"
    said=$("$eider" --version 2>&1) || fail "the program does not run there: $said"
}

case $action in
    serve) # the cluster that began here; its processes are no children of systemd
        unit cluster "$dir" "up --quiet" "ExecStop=-\"$eider\" down --quiet" | install_unit "$name" ;;
    start)
        place
        for role in $roles; do
            eval "options=\$$role"
            state=$mine/$role
            how=started
            if runs "$role" "$state"; then
                if [ "$(cat "$state.settings")" = "$home $options" ]; then
                    echo "$role runs"
                    continue
                fi
                if [ "$role $keep_masters" = "master yes" ]; then
                    echo "master runs as before, because another one failed"
                    continue
                fi
                stop "$role" "$state"
                how="started again"
            elif ! is_member "$role" && [ -z "$token" ]; then
                echo "want token"
                exit 0
            fi
            start "$role" "$state" "$options"
            echo "$role $how"
        done ;;
    stop)
        for role in worker gateway master; do
            state=$mine/$role
            runs "$role" "$state" || continue
            stop "$role" "$state" || fail "the $role does not end"
            echo "$role stopped"
        done ;;
esac
