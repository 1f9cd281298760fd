// The interface of this module uses types of these modules, such as `Certificate`, so an import of this one includes them.
@_exported import Certificates
@_exported import JSONRecords
