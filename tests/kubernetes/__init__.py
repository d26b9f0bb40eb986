"""Without this file, an installed library of the same name would hide the folder."""
