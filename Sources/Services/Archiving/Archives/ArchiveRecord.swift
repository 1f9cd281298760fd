import Encryption
import EventModel
import Router
import ServiceKit
import StorePorts

/// An archive in the catalog.
struct ArchiveRecord: CatalogRecord {
    static let prefix: String = "archive/"
    static let restoration: Restoration = .goesBack

    let address: ArchiveAddress
    /// Nil removes the archive.
    let archive: Archive?

    var path: [String] { [address.region, address.account.description, address.name] }
    var value: JSONValue? { archive.map(CatalogCoding.encode) }
    var owner: AccountID? { address.account }

    func apply(to state: inout CatalogState) {
        if let former = state.archives[address] { state.storageOwners[.archive(former.number)] = nil }
        state.update(ArchiveSection.self) { $0.archives[address] = archive }
        if let archive {
            state.storageOwners[.archive(archive.number)] = KeyedResource(
                .archive,
                region: address.region,
                account: address.account,
                name: address.name
            )
        }
    }
}

extension ArchiveRecord {
    init?(path: [String], object: JSONObject) {
        guard path.count == 3, let account = AccountID(path[1]), let archive = CatalogCoding.archive(object) else {
            return nil
        }
        self.init(address: ArchiveAddress(region: path[0], account: account, name: path[2]), archive: archive)
    }
}

/// The tombstone of a deleted archive whose events the store may still have.
struct DeletedArchiveRecord: CatalogRecord {
    static let prefix: String = "deleted-archive/"
    static let restoration: Restoration = .goesBack

    let number: UInt64
    /// True removes the tombstone.
    let isEmpty: Bool

    var path: [String] { [String(number)] }
    var value: JSONValue? { isEmpty ? nil : .object(JSONObject()) }
    var owner: AccountID? { nil }

    func apply(to state: inout CatalogState) {
        state.update(ArchiveSection.self) { section in
            if isEmpty { section.deleted.remove(number) } else { section.deleted.insert(number) }
        }
    }
}

extension DeletedArchiveRecord {
    init?(path: [String], object: JSONObject) {
        guard path.count == 1, let number = UInt64(path[0]) else { return nil }
        self.init(number: number, isEmpty: false)
    }
}

private struct ArchiveSection: CatalogSection {
    var archives: [ArchiveAddress: Archive] = [:]
    var deleted: Set<UInt64> = []
}

extension CatalogState {
    /// The archives of all accounts.
    public var archives: [ArchiveAddress: Archive] { section(ArchiveSection.self).archives }
    /// The numbers of deleted archives whose events the store may still have.
    var deletedArchives: Set<UInt64> { section(ArchiveSection.self).deleted }

    /// The owner of the archive with a number; nil once it is deleted.
    func owner(ofArchive number: UInt64) -> AccountID? { storageOwners[.archive(number)]?.account }
}

extension CatalogDelta {
    static func archive(_ address: ArchiveAddress, _ archive: Archive?) -> CatalogDelta {
        .record(ArchiveRecord(address: address, archive: archive))
    }

    static func deletedArchive(_ number: UInt64, isEmpty: Bool) -> CatalogDelta {
        .record(DeletedArchiveRecord(number: number, isEmpty: isEmpty))
    }
}
