# Defines the target globalstate::client for find_package(globalstate-client).
include(CMakeFindDependencyMacro)
find_dependency(CURL)
find_dependency(Threads)
find_dependency(OpenSSL COMPONENTS Crypto)
find_dependency(wslay CONFIG)
include("${CMAKE_CURRENT_LIST_DIR}/targets.cmake")
