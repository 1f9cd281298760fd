import Assembly
import Backups
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import SansIO
import ServiceKit
import Simulation
import StorePorts

/// The data directory and the files of a machine on which a cell or an edge is being recovered.
final class RestoredCopy: PromotionSite {
    let host: Host
    var files: NodeFiles
    private(set) var store: MemoryStore = .offline()
    /// The place of the image that the store was restored from.
    private(set) var origin: [UInt8] = []
    private var unpromoted: Unpromoted?
    private var isOfDirectory: Bool = false

    private var installation: Installation { host.installation }
    private var now: Timestamp { host.machine.now }

    init(_ files: NodeFiles, on host: Host) {
        self.files = files
        self.host = host
    }

    static var rules: RestoreRules {
        RestoreRules(services: StoredTable.ofServices, reader: nil) {
            Set(try Leadership.state(in: $0).tenants.map(\.account))
        }
    }

    @discardableResult
    func restore(from source: RecoverySource, until: Timestamp?) throws -> RestoredTimes {
        let rules: RestoreRules = Self.rules
        var times: RestoredTimes
        switch source.place {
        case .directory(let place, let time):
            open(place)
            unpromoted = nil
            isOfDirectory = true
            times = RestoredTimes(data: time, access: time)
            let row: ConfigurationChange = RestoredBackup(of: time, restoredAt: now).change
            if installation.planted != .reusedOrigin {
                try StoreRenewal.renew(store, origin: host.machine.generator.next() | 1, with: [row])
            }
        case .bucket(let bucket):
            let opened: OpenedRepository = try source.open(bucket)
            let newest: Incarnation = try opened.repository.highestIncarnation()
            let copy: RecoverySource.Copy = try source.read(until: until)
            open(copy.place)
            times = RestoredTimes(data: copy.chain.point.time, access: copy.chain.point.time)
            if until != nil || copy.chain.isOfAncestor {
                let latest: RecoverySource.Copy = try source.read(until: nil, stopsAtBranch: false)
                times = RestoredTimes(data: times.data, access: latest.chain.point.time)
                _ = try rules.carry(
                    rules.latestState(of: MemoryStore.offline(installation.images[latest.place])),
                    into: store
                )
            }
            try adaptRootKey(storeKey: opened.storeKey)
            unpromoted = Unpromoted(url: "the bucket", newest: newest, point: copy.chain.point)
        }
        if let key = try rules.undeclaredRows(in: store).first {
            throw Breach(.recovery, "no table declares the row \(key)")
        }
        return times
    }

    private func open(_ place: [UInt8]) {
        origin = place
        store = .offline(installation.images[place])
    }

    /// The store may be from before or after a rotation of the root key, and the files from the other side.
    private func adaptRootKey(storeKey: [UInt8]) throws {
        let cipher: any CipherPort = installation.tools.cipher
        guard cipher.unwrap(try store.value(at: Site.rootKeyRow) ?? [], rootKeys: files.rootKeys) == nil else { return }
        try store.overwrite([
            ConfigurationChange(key: Site.rootKeyRow, value: cipher.wrap(storeKey, rootKey: files.rootKeys[0]))
        ])
    }

    var acquaintances: Acquaintances {
        get throws {
            try Acquaintances(
                in: store,
                own: CellIdentity(of: files.identity),
                lacksEnrollments: isOfDirectory && files.isIssuing
            )
        }
    }

    /// Starts the node, as the only member of a new site.
    func serve() throws -> Site {
        host.files = files
        host.incarnations = try SuccessionRows(store.configuration(prefix: SuccessionRows.prefix)).table
        let site: Site = Site(files.identity, role: files.role, on: host, store: store.offlineImage)
        host.restart()
        return site
    }

    var name: String { "the copy" }

    func marker() -> Unpromoted? { unpromoted }

    func setMarker(_ marker: Unpromoted?) { unpromoted = marker }

    func withStore<Value>(_ work: (any OfflineStore) throws -> Value) throws -> Value { try work(store) }

    private func loadTrust() throws -> ModelTrustStore {
        let trust: ModelTrustStore = ModelTrustStore(installation.certificates)
        try trust.load(files.credentials.peers, now: now)
        return trust
    }

    func obstacles(with store: any OfflineStore) throws -> [String] {
        try ServingCheck(trust: loadTrust(), certificates: installation.certificates)
            .obstacles(with: store, members: [files.identity.node], now: now)
    }

    /// An image holds no half-written change.
    func recoverStore() {}

    func sign(_ incarnation: Incarnation) throws -> CellSuccession {
        try CellSuccession(
            cell: CellIdentity(of: files.identity).description,
            incarnation: incarnation,
            time: now,
            addresses: files.role == .edge ? [] : [host.machine.endpoint]
        ).signed(by: loadTrust())
    }

    /// The bucket of a cell never changes its location here.
    func rows(for store: any OfflineStore) -> [ConfigurationChange] { [] }
}
