import EventModel
import Router

extension CatalogState {
    /// The archive at an address; nil when there is none.
    public func archive(_ address: ArchiveAddress) -> Archive? { archives[address] }

    /// The archive at an address.
    ///
    /// - Throws: ``CatalogError/missing(_:)`` with the text for the client.
    public func existingArchive(_ address: ArchiveAddress) throws(CatalogError) -> Archive {
        guard let archive = archives[address] else { throw .missing("Archive \(address.name) does not exist.") }
        return archive
    }

    /// The names of an account's archives in a region, in byte order.
    public func archiveNames(of account: AccountID, region: String) -> [String] {
        archives.keys.filter { $0.account == account && $0.region == region }.map(\.name)
            .sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}
