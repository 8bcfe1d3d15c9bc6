# The lines of each program's log, with its path as their key. It needs the setting extensions.connect.files.
name: file-source
type: file-source
to: {topic: logs}
directory: logs
files: "*/*.log"
