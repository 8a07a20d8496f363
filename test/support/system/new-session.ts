/** Runs the rest of a command line in a session of its own, like `setsid`, which macOS lacks. */
export const inNewSession = "perl -MPOSIX -e 'setsid; exec @ARGV'";
