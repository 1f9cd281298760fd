import EventModel
import StorePorts

/// One change of one catalog entity, written to the store and then applied in memory; nil removes the entity.
public enum CatalogDelta: Sendable {
    /// A bus.
    case bus(BusAddress, Bus?)
    /// A rule with its targets.
    case rule(BusAddress, name: String, Rule?)
    /// A target revision.
    case revision(key: UInt64, TargetRevision?)
    /// A record of a service.
    case record(any CatalogRecord)

    /// The configuration entry that holds the entity.
    package var change: ConfigurationChange {
        switch self {
        case .bus(let address, let bus):
            ConfigurationChange(key: Self.busKey(address), value: bus.map { CatalogCoding.encode($0).bytes })
        case .rule(let address, let name, let rule):
            ConfigurationChange(
                key: Self.ruleKey(address, name),
                value: rule.map { CatalogCoding.encode($0).bytes }
            )
        case .revision(let key, let revision):
            ConfigurationChange(
                key: "\(Self.revisionPrefix)\(key)",
                value: revision.map { CatalogCoding.encode($0).bytes }
            )
        case .record(let record): ConfigurationChange(key: record.key, value: record.value?.bytes)
        }
    }

    /// Whether the entity belongs to one of these accounts. Revisions without deliveries may go at any time.
    func changes(_ accounts: Set<AccountID>) -> Bool {
        switch self {
        case .bus(let address, _), .rule(let address, _, _): accounts.contains(address.account)
        case .revision(_, let revision): revision.map { accounts.contains($0.bus.account) } ?? false
        case .record(let record): record.owner.map(accounts.contains) ?? false
        }
    }

    package static let busPrefix = "bus/"
    package static let rulePrefix = "rule/"
    package static let revisionPrefix = "target/"
    static let prefixes: [String] = [busPrefix, rulePrefix, revisionPrefix]

    private static func busKey(_ address: BusAddress) -> String {
        "\(busPrefix)\(address.region)/\(address.account)/\(address.name)"
    }

    static func ruleKey(_ address: BusAddress, _ name: String) -> String {
        "\(rulePrefix)\(address.region)/\(address.account)/\(address.name)/\(name)"
    }

    /// Reads an entry; nil for a key of another kind or a value that this version cannot read.
    init?(entry: ConfigurationEntry, recordTypes: [any CatalogRecord.Type]) {
        guard let object = CatalogCoding.object(entry.value) else { return nil }
        if let path = Self.path(entry.key, behind: Self.busPrefix) {
            guard let address = Self.address(path), let bus = CatalogCoding.bus(object) else { return nil }
            self = .bus(address, bus)
        } else if var path = Self.path(entry.key, behind: Self.rulePrefix) {
            guard let name = path.popLast(), let address = Self.address(path),
                let rule = CatalogCoding.rule(object, name: name)
            else {
                return nil
            }
            self = .rule(address, name: name, rule)
        } else if let path = Self.path(entry.key, behind: Self.revisionPrefix), path.count == 1 {
            guard let key = UInt64(path[0]), let revision = CatalogCoding.revision(object) else { return nil }
            self = .revision(key: key, revision)
        } else if let type = recordTypes.first(where: { entry.key.utf8.starts(with: $0.prefix.utf8) }) {
            let path = entry.key.dropFirst(type.prefix.count).split(separator: "/", omittingEmptySubsequences: false)
            guard let record = type.init(path: path.map(String.init), object: object) else { return nil }
            self = .record(record)
        } else {
            return nil
        }
    }

    private static func path(_ key: String, behind prefix: String) -> [String]? {
        guard key.utf8.starts(with: prefix.utf8) else { return nil }
        return key.dropFirst(prefix.count).split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    }

    /// Reads region, account and name. Only the name of a partner bus has several segments.
    private static func address(_ path: [String]) -> BusAddress? {
        guard path.count == 3 || path.count > 4 && path[2] == "aws.partner", let account = AccountID(path[1]) else {
            return nil
        }
        return BusAddress(region: path[0], account: account, name: path[2...].joined(separator: "/"))
    }
}
