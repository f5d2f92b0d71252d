if(NOT TARGET kvorum)
  return()
endif()
