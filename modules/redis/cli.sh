# Runs the client with the password in its environment, which other users can't read. It takes none from a file.
# The file ends with a dot, because the shell would drop a line break at the end of the password.
# usage: cli.sh COMMAND...
password=$(cat password)
[ "$password" = . ] || export REDISCLI_AUTH="${password%.}"
exec "$@"
