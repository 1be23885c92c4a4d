//! What the help of each command ends with. A test parses every example as the program would.

/// `esplan validate`.
pub(super) const VALIDATE: &str = "\
Exit codes: 0 valid, 1 there are mistakes.

Examples:
  esplan validate                      list every mistake in the file and the modules, with its place
  esplan validate --format sarif > findings.sarif
                                       write the mistakes for code scanning";

/// `esplan lock`.
pub(super) const LOCK: &str = "\
Examples:
  esplan lock                          download what cluster.kdl names, and write cluster.lock
  esplan lock --mirror https://mirror  download https://HOST/PATH from https://mirror/HOST/PATH
  esplan lock --export /media/stick    also copy all locked files, for a machine without a network
  esplan lock --install /media/stick   use an export, or a folder of vendor downloads, instead of the network
  esplan lock --update-modules         pin the modules of this release, and show what they change";

/// `esplan status`.
pub(super) const STATUS: &str = "\
Exit codes: 0 healthy, 1 error, 3 a host could not be observed, 4 unhealthy.

Examples:
  esplan status                        show all services, and each instance that is not well
  esplan status node1 -v               show a row for each instance of one host
  esplan status --format json          print the state for a monitoring system
  esplan status --observed fleet.json  show the state in a snapshot";

/// `esplan jobs`.
pub(super) const JOBS: &str = "\
Exit codes: 0 the last runs went well, 1 error, 4 a job has failed or is late.

Examples:
  esplan jobs                          show each scheduled job with its last and next run
  esplan jobs JOB                      show all known runs of a job, and their output
  esplan jobs --format json            print the jobs for a monitoring system";

/// `esplan gates`.
pub(super) const GATES: &str = "\
Exit codes: 0 a rollout would pass, 3 a host could not be observed, 4 a gate would block it, 7 a rule would refuse it.

Examples:
  esplan gates                         check all services
  esplan gates node1                   check the instances on one host, and their services
  esplan gates --format json           print the answers for programs";

/// `esplan explain`.
pub(super) const EXPLAIN: &str = "\
Examples:
  esplan explain MODULE                show its parameters with types and defaults, its order and its gates
  esplan explain MODULE.RULE           show the file and line of a rule that a refusal names
  esplan explain MODULE --modules /srv/modules
                                       read the module from another folder";

/// `esplan diff`.
pub(super) const DIFF: &str = "\
Exit codes: 0 shown, 1 error, 2 the files declare different things (with --detailed-exitcode).

Examples:
  git show main:cluster.kdl > old.kdl; esplan diff old.kdl cluster.kdl
                                       show what a branch would change
  esplan diff --diff full --format json old.kdl cluster.kdl
                                       print the changes with full diffs for a program";

/// `esplan manual`.
pub(super) const MANUAL: &str = "\
Examples:
  esplan manual                        list the pages
  esplan manual upgrades | less        read one";

/// `esplan completions`.
pub(super) const COMPLETIONS: &str = "\
Examples:
  esplan completions bash > ~/.local/share/bash-completion/completions/esplan
  esplan completions fish --program esapply > ~/.config/fish/completions/esapply.fish";

/// `esplan man`.
pub(super) const MAN: &str = "\
Examples:
  esplan man --out ~/.local/share/man/man1
                                       then read: man esplan, man esplan-status";

/// `esplan import`.
pub(super) const IMPORT: &str = "\
Examples:
  esplan import /opt/scripts --modules modules > cluster.kdl
                                       write the file, with a TODO for everything that could not be carried over
  esplan import /opt/scripts --out cluster.kdl && esplan validate
                                       write the file and check it";

/// `esplan fmt`.
pub(super) const FMT: &str = "\
Exit codes: 0 done, 1 a file can't be read, 2 a file is not formatted (with --check).

Examples:
  esplan fmt                           format cluster.kdl and the files that it includes
  esplan fmt --check . modules         check the format in a pipeline, and write nothing
  esplan fmt - < draft.kdl             format standard input to standard output";

/// `esplan graph`.
pub(super) const GRAPH: &str = "\
Examples:
  esplan graph                         show the order in which a change of everything would restart instances
  esplan graph --format svg > order.svg
                                       write the order as a picture";

/// `esplan observe`.
pub(super) const OBSERVE: &str = "\
Exit codes: 0 done, 1 error, 3 a host could not be observed; the snapshot says which.

Examples:
  esplan observe --out fleet.json      write the state of all hosts, without secrets
  esplan --observed fleet.json         plan from the snapshot, on any machine";

/// `esplan adopt`.
pub(super) const ADOPT: &str = "\
Changes nothing on the hosts. Exit codes: 0 written, 1 error, 3 a host could not be observed.

Examples:
  esplan adopt hosts.kdl --out cluster.kdl
                                       write the hosts of a file, and roles for what runs on them
  esplan adopt hosts.kdl --modules /srv/modules
                                       print the file, with modules of another folder";

/// `esplan recover`.
pub(super) const RECOVER: &str = "\
By default every host carries the files that its platform was last applied from, without the values of secrets.
The command compares what all hosts carry, and asks when they differ.

Examples:
  esplan recover node1 --witness node2 --out logs
                                       make the folder `logs`, if two servers agree
  esplan recover node1 --out logs      the same on the word of one host
  esplan recover ops@node1:/srv/logs --out logs
                                       the same for a platform below another prefix
  esplan recover /opt/es_cluster --out logs
                                       the same on the host itself";

/// `esapply restart`.
pub(super) const RESTART: &str = "\
Refused for instances that differ from cluster.kdl. Starts instances that do not run.

Examples:
  esapply restart node1                restart the instances of one host, one after the other
  esapply restart ROLE@node1 --yes     restart one instance without confirmation
  esapply restart ROLE --canary-only   restart only the canary of a role";

/// `esapply stop`.
pub(super) const STOP: &str = "\
Refused as `outage` if it would stop a whole service. Later plans leave the stopped instances down.

Examples:
  esapply stop ROLE@node1 --why \"a new disk\"
                                       stop one instance; the others must be able to serve without it
  esapply stop node1                   stop all instances of a host before it is shut down
  esapply stop all --waive outage=\"the room is moved\"
                                       stop everything, in reverse order";

/// `esapply start`.
pub(super) const START: &str = "\
Refused for instances that differ from cluster.kdl: release them, then run esapply.

Examples:
  esapply start ROLE@node1             start one instance without changing it
  esapply start all --yes              start every instance that does not run";

/// `esapply release`.
pub(super) const RELEASE: &str = "\
Examples:
  esapply release ROLE@node1           let the next esapply start or change the instance again
  esapply release ROLE && esapply      try a change again that was rolled back";

/// `esapply rollback`.
pub(super) const ROLLBACK: &str = "\
Refused as `no-way-back` if the previous version can't run again. Instances that are held already stay as they are.

Examples:
  esapply rollback                     roll back the instances that the newest run changed
  esapply rollback ROLE --canary-only  roll back only the canary of a role
  esapply rollback ROLE@node1          roll back one instance";

/// `esapply maintain`.
pub(super) const MAINTAIN: &str = "\
After an interruption or a failure, run the same command again, from any machine: it goes on where it was.

Examples:
  esapply maintain all --reboot -- apt-get -y dist-upgrade
                                       patch and reboot every host, the canary first
  esapply maintain node2 --reboot --boot-timeout 30m
                                       reboot one host that is slow to boot
  esapply maintain ROLE -- sh -c 'fstrim -a && sync'
                                       run a shell command on the hosts of a role, while their instances are stopped
  esapply maintain --abandon           give up an unfinished maintenance, and start what it has stopped";

/// `esapply destroy`.
pub(super) const DESTROY: &str = "\
Until it has ended, other plans are refused as `destroying`. After an interruption, run the same command again.

Examples:
  esapply destroy                      show what goes and what stays, and ask for the cluster's name
  esapply destroy --confirm NAME --purge-data
                                       delete data and logs, too, without a question
  esapply destroy --without node2      leave out a host that can't be reached; everything stays there";

/// `esapply run`.
pub(super) const RUN: &str = "\
Exit codes: 0 the job succeeded, 1 it failed, 3 a host could not be observed, 4 a service that it works on is unhealthy,
6 locked by another run, 7 a rollout is unfinished, 130 interrupted.

Examples:
  esapply run delete --dry-run         show what the job would do
  esapply run ROLE/delete --yes        choose the role, and run without confirmation, for a scheduler
  esapply run replay --since 2h        index the lines of the last two hours again
  esapply run delete --on node2        run the job on another host of its role";

/// `esapply tool`.
pub(super) const TOOL: &str = "\
Exit codes: that of the tool. If it was not run: 1 error, 3 no host could be reached, 4 no instance runs.

Examples:
  esapply tool SERVICE                 list the tools of a service
  esapply tool SERVICE topics --list   run one; everything after its name goes to the tool
  esapply tool ROLE@node2 cli          run it beside this instance";

/// `esapply restore`.
pub(super) const RESTORE: &str = "\
Exit codes: 0 listed or restored, 1 error, 3 no host could be reached, 4 no instance runs.

Examples:
  esapply restore                                    list the snapshots
  esapply restore --from SNAPSHOT                    list the indices of one
  esapply restore orders --from SNAPSHOT             bring back a deleted index
  esapply restore orders --from SNAPSHOT --as old    restore it beside the one that exists
  esapply restore orders --from SNAPSHOT --replace   replace the one that exists";

/// `esplan logs`.
pub(super) const LOGS: &str = "\
Exit codes: 0 shown, 1 error, 3 a host or a file could not be read; the others are shown.

Examples:
  esplan logs ROLE                     the last hour of all its instances
  esplan logs all --errors --since 1d  the errors of a day, with their stack traces
  esplan logs node1 --follow           new entries of one host, until Ctrl-C
  esplan logs ROLE --grep orders-3     the entries that have this text";

/// `esplan lines`.
pub(super) const LINES: &str = "\
Exit codes: 0 searched, also without a match; 1 error or wrong query; 3 no answer, or a partial one.

Examples:
  esplan lines connection refused      the newest lines of the last hour with both words
  esplan lines level:ERROR --since 1d --count-by host
                                       the errors of a day on each host
  esplan lines source:web --follow     new lines of one source, until Ctrl-C
  esplan lines deadlock --around 5     the newest match, between the lines of its file";

/// `esplan try`.
pub(super) const TRY: &str = "\
Exit codes: 0 shown, 1 error, 3 no host has lines that can be read.

Examples:
  esplan try web                       the last lines of the source `web` on a host
  esplan try web access.log            the lines of this file, with the settings of `web`";

/// `esapply reload`.
pub(super) const RELOAD: &str = "\
Examples:
  esapply reload ROLE                  reload one instance after the other, each only when the last one is ready";

/// `esplan modules`.
pub(super) const MODULES: &str = "\
Examples:
  esplan modules                       list every module with its origin and tested versions
  esplan modules copy MODULE           copy a module into the folder `modules`, to change it
  esplan modules test                  run the cases of all modules";

/// `esplan modules test`.
pub(super) const MODULES_TEST: &str = "\
Examples:
  esplan modules test MODULE           run the cases of one module
  esplan modules test --strict         also fail if a gate or rule lacks a case that holds, or one that fails";

/// `esplan init`.
pub(super) const INIT: &str = "\
Examples:
  esplan init --sandbox                write a platform of three hosts on this machine, and its lock
  esplan init --sandbox --with logs    write one that takes log lines from files to an index
  esplan init --secure --hosts node1,node2,node3 --with MODULE,MODULE
                                       write one for hosts over SSH, with these services, TLS and logins
  esplan init --secure --seal-for ~/.ssh/id_ed25519.pub --hosts node1,node2,node3
                                       the same, with secrets that git and the hosts can carry";

pub(super) const SECRETS: &str = "\
Sealed secrets are in cluster.secrets, encrypted for the public keys of the operators. Every command opens that file with
your key in ~/.ssh, or with the one that ES_CLUSTER_KEY_FILE names. Only `set` may contact the hosts, to see that
the last change of the secret has reached them.

Examples:
  esplan secrets                       list the secrets and the operators
  esplan secrets seal --for ~/.ssh/id_ed25519.pub
                                       seal all secrets that come from files
  esplan secrets add-operator bob.pub  let this key open them, too
  esplan secrets remove-operator bob   seal them without this operator, and list those to replace
  esplan secrets set SECRET --random   replace a password
  esplan secrets show SECRET           print a value
  esplan manual secrets                how a team shares secrets";

pub(super) const FIREWALL: &str = "\
Examples:
  esplan firewall                      a table of all ports and their clients
  esplan firewall node1 --format nftables
                                       the rules of one host, for `nft -f`";

pub(super) const METRICS: &str = "\
Examples:
  esplan metrics                       write the files into metrics/
  esplan metrics --out ../monitoring/logs
                                       write them into this folder";

pub(super) const CLIENT: &str = "\
Examples:
  esplan client SERVICE                write the files into clients/, and show a first command
  esplan client SERVICE --account app --out app-config
                                       write those of this account into this folder";
