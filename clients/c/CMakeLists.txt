cmake_minimum_required(VERSION 3.16)
project(globalstate-client VERSION 0.6.0 LANGUAGES C)
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

find_package(CURL 7.80 REQUIRED)
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
find_package(Threads REQUIRED)
find_package(wslay CONFIG REQUIRED)

get_filename_component(headers "${CMAKE_CURRENT_SOURCE_DIR}/../../include" ABSOLUTE)
file(GLOB sources CONFIGURE_DEPENDS src/*.c)
add_library(gs_client STATIC ${sources})
add_library(globalstate::client ALIAS gs_client)
set_target_properties(gs_client PROPERTIES EXPORT_NAME client C_STANDARD 11 POSITION_INDEPENDENT_CODE ON)
target_compile_definitions(gs_client PRIVATE _XOPEN_SOURCE=700)
target_include_directories(gs_client PUBLIC "$<BUILD_INTERFACE:${headers}>"
                                            "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>")
target_link_libraries(gs_client PRIVATE CURL::libcurl wslay OpenSSL::Crypto Threads::Threads)

set(package "${CMAKE_INSTALL_LIBDIR}/cmake/globalstate-client")
install(TARGETS gs_client EXPORT targets ARCHIVE DESTINATION "${CMAKE_INSTALL_LIBDIR}")

# The shared library reuses the objects of the static one. It has another name, so that -lgs_client stays static.
option(GLOBALSTATE_CLIENT_SHARED "Also build the shared library" "${BUILD_SHARED_LIBS}")
if(GLOBALSTATE_CLIENT_SHARED)
  set(exports "${CMAKE_CURRENT_SOURCE_DIR}/src/exports.map")
  add_library(gs_client_shared SHARED $<TARGET_OBJECTS:gs_client>)
  add_library(globalstate::client_shared ALIAS gs_client_shared)
  add_dependencies(gs_client_shared gs_client)
  set_target_properties(gs_client_shared PROPERTIES EXPORT_NAME client_shared OUTPUT_NAME globalstate-client
                        SOVERSION 0 LINKER_LANGUAGE C LINK_DEPENDS "${exports}")
  target_include_directories(gs_client_shared INTERFACE "$<BUILD_INTERFACE:${headers}>"
                                                        "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>")
  target_link_options(gs_client_shared PRIVATE "LINKER:--version-script=${exports}")
  target_link_libraries(gs_client_shared PRIVATE CURL::libcurl wslay OpenSSL::Crypto Threads::Threads)
  install(TARGETS gs_client_shared EXPORT targets LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}")
endif()

install(EXPORT targets NAMESPACE globalstate:: DESTINATION "${package}")
foreach(header client.h client_async.h client_patch.h error.h)
  install(FILES "${headers}/globalstate/${header}" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/globalstate")
endforeach()
write_basic_package_version_file(globalstate-client-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES globalstate-client-config.cmake "${CMAKE_CURRENT_BINARY_DIR}/globalstate-client-config-version.cmake"
        DESTINATION "${package}")
