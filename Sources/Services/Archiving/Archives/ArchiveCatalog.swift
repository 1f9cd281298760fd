import Encryption
import Router
import SansIO
import ServiceKit
import StorePorts

/// Archives (spec: control §4.7, patterns §7).
public struct ArchiveCatalog {
    /// What the archives hold.
    public let archives: Archives
    let router: EventRouter
    var catalog: Catalog { router.catalog }
    var context: RouterContext { router.context }

    /// Adds archives to a router.
    package init(_ router: EventRouter, settings: ArchiveSettings) {
        self.router = router
        archives = Archives(router.context, settings: settings)
        context.hasArchive = { [catalog] in
            catalog.state.archive(ArchiveAddress(region: $0.region, account: $0.account, name: $0.name)) != nil
        }
        catalog.register(ArchiveRecord.self)
        catalog.register(DeletedArchiveRecord.self)
        router.durableServices.add(ArchiveData(router, archives))
        router.register(ArchiveTarget.self, backend: archives)
    }

    /// Creates an archive of a bus.
    public func createArchive(
        _ address: ArchiveAddress,
        of bus: BusAddress,
        _ change: ArchiveChange,
        completion: @escaping (Result<Archive, CatalogError>) -> Void
    ) {
        catalog.createArchive(address, of: bus, change, now: context.clock.wall, completion: completion)
    }

    /// Changes an archive.
    public func updateArchive(
        _ address: ArchiveAddress,
        _ change: ArchiveChange,
        completion: @escaping (Result<Archive, CatalogError>) -> Void
    ) {
        catalog.updateArchive(address, change) { [self] result in
            // The owner may need the space now.
            if case .success(let archive) = result { archives.expire(archive) }
            completion(result)
        }
    }

    /// Deletes an archive with its events.
    public func deleteArchive(
        _ address: ArchiveAddress,
        completion: @escaping (Result<Void, CatalogError>) -> Void
    ) {
        catalog.deleteArchive(address) { [self] result in
            if case .success(let archive) = result {
                archives.forget(archive.number, of: address.account)
                archives.onDeletion(address, archive)
                router.targets.retireUnused()
            }
            completion(result.map { _ in })
        }
    }

    /// Reads how many events archives have, and the bytes that these take on disk; completes with the sizes in the same order.
    public func sizes(of archives: [Archive], completion: @escaping (Result<[ArchiveSize], StoreError>) -> Void) {
        var sizes = [ArchiveSize](repeating: .zero, count: archives.count)
        var (missing, fault) = (archives.count, StoreError?.none)
        guard missing > 0 else { return completion(.success([])) }
        for (index, archive) in archives.enumerated() {
            self.archives.size(of: archive) { result in
                switch result {
                case .success(let size): sizes[index] = size
                case .failure(let error): fault = error
                }
                missing -= 1
                if missing == 0 { completion(fault.map { .failure($0) } ?? .success(sizes)) }
            }
        }
    }

    /// Whether an archive gets the events of its bus, and why not.
    public func condition(of archive: Archive, at address: ArchiveAddress) -> (isEnabled: Bool, reason: String?) {
        guard catalog.state.isFed(archive, at: address) else {
            return (false, "The rule \(address.rule) or its target was removed. UpdateArchive puts it back.")
        }
        return (true, context.keyFault(of: address)?.detail ?? archives.obstacle(of: address.account))
    }
}
