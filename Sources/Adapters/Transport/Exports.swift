// The interface of this module uses types of these modules, such as `TLSContext`, so an import of this one includes them.
@_exported import HTTP2
@_exported import TLS
