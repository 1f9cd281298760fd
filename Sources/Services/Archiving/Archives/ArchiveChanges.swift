import EventModel
import EventPattern
import Router
import SansIO

/// What a request says about an archive; nil for what it leaves out. An empty text removes what there is.
public struct ArchiveChange: Sendable {
    /// `Description`
    public var description: String?
    /// `EventPattern`
    public var pattern: String?
    /// `RetentionDays`
    public var retentionDays: Int?
    /// `KmsKeyIdentifier`
    public var kmsKeyIdentifier: String?

    /// Creates a change that changes nothing.
    public init() {}

    /// Whether the change changes nothing.
    public var isEmpty: Bool {
        description == nil && pattern == nil && retentionDays == nil && kmsKeyIdentifier == nil
    }

    func apply(to archive: inout Archive) {
        if let description { archive.description = description.isEmpty ? nil : description }
        if let pattern { archive.pattern = pattern.isEmpty ? nil : pattern }
        if let retentionDays { archive.retentionDays = retentionDays }
        if let kmsKeyIdentifier { archive.kmsKeyIdentifier = kmsKeyIdentifier.isEmpty ? nil : kmsKeyIdentifier }
    }
}

/// Changes of archives (spec: control §4.7). Each changes the archive and its managed rule together.
extension Catalog {
    /// Creates an archive of a bus.
    func createArchive(
        _ address: ArchiveAddress,
        of bus: BusAddress,
        _ change: ArchiveChange,
        now: Timestamp,
        completion: @escaping (Result<Archive, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            { [self] state throws(CatalogError) in
                try state.checkNewArchive(address, of: bus)
                guard state.ruleCount(on: bus) < state.quotas.rulesPerBus else { throw .limit }
                var archive = Archive(number: nextKey(), bus: bus, created: now)
                change.apply(to: &archive)
                return (try deltas(of: archive, at: address, in: state), archive)
            },
            completion: completion
        )
    }

    /// Changes an archive, and repairs its rule if somebody has removed the rule or its target.
    func updateArchive(
        _ address: ArchiveAddress,
        _ change: ArchiveChange,
        completion: @escaping (Result<Archive, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            usesReserve: true,
            { [self] state throws(CatalogError) in
                var archive = try state.existingArchive(address)
                _ = try state.existingBus(archive.bus)
                try state.checkRuleName(of: address, on: archive.bus)
                change.apply(to: &archive)
                return (try deltas(of: archive, at: address, in: state), archive)
            },
            completion: completion
        )
    }

    /// Deletes an archive with its rule, and notes that the store still has the events.
    func deleteArchive(
        _ address: ArchiveAddress,
        completion: @escaping (Result<Archive, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            usesReserve: true,
            { state throws(CatalogError) in
                let archive = try state.existingArchive(address)
                var deltas = [
                    CatalogDelta.archive(address, nil), .deletedArchive(archive.number, isEmpty: false),
                ]
                if state.rule(of: archive, at: address) != nil {
                    deltas.append(.rule(archive.bus, name: address.rule, nil))
                }
                return (deltas, archive)
            },
            completion: completion
        )
    }

    /// Notes that the store has nothing more of a deleted archive.
    func forgetArchive(_ number: UInt64) {
        perform({ _ throws(CatalogError) in ([.deletedArchive(number, isEmpty: true)], ()) }, completion: { _ in })
    }

    /// The archive with its rule. A target that is still there keeps its revision, and so the events that wait for it.
    private func deltas(of archive: Archive, at address: ArchiveAddress, in state: CatalogState) throws(CatalogError)
        -> [CatalogDelta]
    {
        let present = state.rule(of: archive, at: address)?.targets.first { state.revision($0.key) != nil }
        let rule = archive.rule(address, target: present?.key ?? nextKey())
        if let pattern = rule.pattern, !rule.pattern.hasSameTexts(as: state.rule(of: archive, at: address)?.pattern) {
            // Callers validate the archive's pattern, but that of its rule has one more field.
            let work: WorkBudget = .ownerless
            defer { charge(address.account, work.spent) }
            do throws(PatternError) { _ = try Pattern.parse(pattern, mode: .new, work: work) } catch {
                throw .invalid("With the field replay-name that an archive adds: \(error.message)")
            }
        }
        var deltas = [CatalogDelta.archive(address, archive)]
        if present == nil {
            let revision = TargetRevision(bus: archive.bus, rule: rule.name, target: rule.targets[0])
            deltas.append(.revision(key: revision.target.key, revision))
        }
        return deltas + [.rule(archive.bus, name: rule.name, rule)]
    }
}

extension CatalogState {
    /// Refuses an archive whose name is taken, or whose bus the account does not have.
    public func checkNewArchive(_ address: ArchiveAddress, of bus: BusAddress) throws(CatalogError) {
        guard archives[address] == nil else { throw .exists("Archive \(address.name) already exists.") }
        guard bus.account == address.account, bus.region == address.region else { throw .noSuchBus(bus.name) }
        _ = try existingBus(bus)
        try checkRuleName(of: address, on: bus)
    }

    /// Refuses a change that would replace a rule of the owner by the archive's.
    func checkRuleName(of address: ArchiveAddress, on bus: BusAddress) throws(CatalogError) {
        guard let rule = try? existingRule(address.rule, on: bus), rule.managedBy == nil else { return }
        throw .exists("Rule \(address.rule) already exists on EventBus \(bus.name).")
    }

    /// The managed rule of an archive; nil when somebody has removed it.
    func rule(of archive: Archive, at address: ArchiveAddress) -> Rule? {
        guard let rule = try? existingRule(address.rule, on: archive.bus), rule.managedBy != nil else { return nil }
        return rule
    }

    /// Whether the events of the bus come to an archive: its rule has a target.
    public func isFed(_ archive: Archive, at address: ArchiveAddress) -> Bool {
        rule(of: archive, at: address)?.targets.isEmpty == false
    }
}
