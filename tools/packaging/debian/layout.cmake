# cpack runs this on the installed files before it packs them. It adds the configuration and the
# changelog, and moves files to where Debian 12 expects them.

set(root "${CPACK_TEMPORARY_DIRECTORY}")
file(COPY "${CMAKE_CURRENT_LIST_DIR}/kvorum.yaml" DESTINATION "${root}/etc/kvorum")
file(COPY "${CMAKE_CURRENT_LIST_DIR}/kvorum-agent" DESTINATION "${root}/etc/default")
file(MAKE_DIRECTORY "${root}/lib" "${root}/etc/kvorum/agent.d")
file(RENAME "${root}/usr/lib/systemd" "${root}/lib/systemd")
file(RENAME "${root}/usr/share/zsh/site-functions" "${root}/usr/share/zsh/vendor-completions")

string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE "${root}/usr/share/doc/kvorum/changelog"
  "kvorum (${CPACK_PACKAGE_VERSION}) unstable; urgency=medium\n\n"
  "  * See docs/changelog.md in this folder.\n\n"
  " -- ${CPACK_PACKAGE_CONTACT}  ${date}\n")

function(run_in_root)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY "${root}" COMMAND_ERROR_IS_FATAL ANY)
endfunction()

run_in_root(gzip -9nr usr/share/man usr/share/doc/kvorum/changelog)
run_in_root(chmod -R u=rwX,go=rX .)  # regardless of the builder's umask
