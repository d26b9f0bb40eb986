"""Without this file, `import kubernetes` would prefer an installed library of that name to this directory."""
