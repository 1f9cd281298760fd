// The interface of this module uses types of this one, such as `IncarnationTable`, so an import includes it.
@_exported import Certificates
