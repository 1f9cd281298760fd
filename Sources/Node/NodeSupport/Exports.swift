// Admin messages are records, so an import of this module includes the protocol.
@_exported import JSONRecords
