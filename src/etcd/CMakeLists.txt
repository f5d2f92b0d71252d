kvorum_module(kvorum_etcd_api
  SOURCES body.cc commands.cc errors.cc import_steps.cc messages.cc requests.cc tokens.cc
    validation.cc
  DEPENDS kvorum_base kvorum_protobuf PkgConfig::LIBCRYPTO
)
