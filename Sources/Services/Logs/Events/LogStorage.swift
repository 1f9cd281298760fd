import Accounting
import Encryption
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// The events of log groups. The store keeps those of a group as one archive, and they count for the quota of archives.
///
/// A row names the archive, by the ID of its group. It outlives the group until the events and the streams are gone.
final class LogStorage: DurableService {
    struct Row: ResourceRecord {
        static let kind: ResourceKey.Kind = ResourceKey.Kind("log-events")
        static let restoration: Restoration = .goesBack
        static let pluralName: String = "log events"
        let number: UInt64

        init(number: UInt64) { self.number = number }

        init?(_ object: JSONObject) {
            guard let number = object["number"]?.string.flatMap({ UInt64($0) }) else { return nil }
            self.number = number
        }

        var object: JSONObject { ["number": .string("\(number)")] }
    }

    private static let measuringDelay: Duration = .seconds(5)
    /// No archive has a colon in its name, so a group gets a data key of its own.
    private static let keyedPrefix: String = "logs:"

    let table: ResourceTable<Row>
    let context: RouterContext
    var onStart: () -> Void = {}
    /// The bytes on the disk by archive, as of the last look.
    private(set) var sizes: [UInt64: Int] = [:]
    /// The bytes that were written since then, before compression. They count for the owner until the next look.
    private var unmeasured: [UInt64: Int] = [:]
    /// The accounts that have had rows since the start.
    private(set) var accounts: Set<AccountID> = []
    private(set) var isStopped: Bool = false
    private var measuring: Set<UInt64> = []
    private var writes: [AccountID: Int] = [:]

    init(_ context: RouterContext) {
        self.context = context
        table = ResourceTable(context.resourceStorage, quota: .max)
        table.onReplace = { [weak self] key, old, new in
            if let old {
                self?.note(0, of: old.number, key.account)
                context.storageOwners[.archive(old.number)] = nil
            }
            guard let new else { return }
            self?.accounts.insert(key.account)
            context.storageOwners[.archive(new.number)] = Self.keyed(key)
        }
    }

    /// The resource whose data key encrypts the events of a row.
    static func keyed(_ row: ResourceKey) -> KeyedResource {
        KeyedResource(.archive, region: row.region, account: row.account, name: keyedPrefix + row.name)
    }

    /// The reverse of ``keyed(_:)``; nil for the resource of another service.
    static func row(of resource: KeyedResource) -> ResourceKey? {
        guard resource.kind == .archive, resource.name.utf8.starts(with: keyedPrefix.utf8) else { return nil }
        let name: String = String(decoding: resource.name.utf8.dropFirst(keyedPrefix.utf8.count), as: UTF8.self)
        return ResourceKey(Row.kind, region: resource.region, account: resource.account, name: name)
    }

    /// Why the account's log groups take no events; nil if they do.
    func obstacle(for account: AccountID) -> String? {
        context.ledger[account].excessForArchive()?.description
    }

    /// Completes when the events are durable.
    func write(
        _ events: [ArchivedEvent],
        to number: UInt64,
        of account: AccountID,
        day: Int64,
        completion: @escaping StoreCompletion<Void>
    ) {
        writes[account, default: 0] += 1
        let bytes: Int = events.reduce(0) { $0 + $1.envelopeBytes }
        context.store.archive(ArchiveWrite(archive: number, day: day, events: events, durable: true)) { [self] result in
            writes[account] = writes[account].flatMap { $0 > 1 ? $0 - 1 : nil }
            if case .success = result, context.storageOwners[.archive(number)] != nil {
                unmeasured[number, default: 0] += bytes
                context.ledger[account].archivedBytes += bytes
            }
            measureSoon(number, of: account)
            completion(result)
        }
    }

    private func measureSoon(_ number: UInt64, of account: AccountID) {
        guard measuring.insert(number).inserted else { return }
        _ = context.clock.schedule(after: Self.measuringDelay, for: .account(account)) { [weak self] in
            self?.measure(number)
        }
    }

    /// Removes the events that came in before a day, or all.
    func expire(_ number: UInt64, before day: Int64?, completion: @escaping StoreCompletion<Void>) {
        context.store.expireArchive(number, before: day) { [self] result in
            if case .success(let removed) = result, removed != .zero { measure(number) }
            completion(result.map { _ in })
        }
    }

    func measure(_ number: UInt64) {
        measuring.remove(number)
        context.store.archiveDays(number) { [weak self] result in
            guard let self, let owner = context.storageOwners[.archive(number)] else { return }
            switch result {
            case .success(let days): note(days.reduce(0) { $0 + Int($1.size.bytes) }, of: number, owner.account)
            case .failure: if !isStopped { measureSoon(number, of: owner.account) }
            }
        }
    }

    private func note(_ bytes: Int, of number: UInt64, _ account: AccountID) {
        let estimate: Int = unmeasured.removeValue(forKey: number) ?? 0
        context.ledger[account].archivedBytes += bytes - (sizes[number] ?? 0) - estimate
        sizes[number] = bytes > 0 ? bytes : nil
    }

    var name: String { table.name }
    var keyPrefixes: [String] { table.keyPrefixes }
    func load(completion: @escaping StoreCompletion<[String]>) { table.load(completion: completion) }
    func start() { onStart() }
    func stop() { isStopped = true }
    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        { [self] in writes[account] == nil ? .idle : .writing }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        table.keys(of: account).compactMap { table[$0]?.number }[...].forEachInTurn { [self] number, next in
            expire(number, before: nil, completion: next)
        } completion: { [table] (result: Result<Void, StoreError>) in
            guard case .success = result else { return completion(result) }
            table.remove(account, completion: completion)
        }
    }
}
