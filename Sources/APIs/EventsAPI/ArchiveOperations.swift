import AWSWire
import Archiving
import Authorization
import EventModel
import Router
import StorePorts

/// Operations on archives (spec: control §4.7, patterns §7.3).
extension EventService {
    func addArchiveOperations() {
        addChange("CreateArchive") { [unowned self] call, answer throws(AWSError) in try createArchive(call, answer) }
        addChange("UpdateArchive") { [unowned self] call, answer throws(AWSError) in try updateArchive(call, answer) }
        addChange("DeleteArchive") { [unowned self] call, answer throws(AWSError) in
            let address = try authorize(call, "events:DeleteArchive", on: archiveReference(call))
            let answer = releasing(address.keyed, answer)
            router.deleteArchive(address) { answer($0.emptyAnswer) }
        }
        addChange("DescribeArchive") { [unowned self] call, answer throws(AWSError) in
            try describeArchive(call, answer)
        }
        addChange("ListArchives") { [unowned self] call, answer throws(AWSError) in try listArchives(call, answer) }
    }

    /// Reads `ArchiveName`; archives belong to the caller's account.
    private func archiveReference(
        _ call: APICall,
        also: (inout ConstraintChecker) throws(AWSError) -> Void = { _ in }
    ) throws(AWSError) -> Resolved<ArchiveAddress> {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("ArchiveName", required: true, length: 1...48, pattern: .name) ?? ""
        try also(&checker)
        try checker.finish()
        return resources.archive(ArchiveAddress(region: call.region, account: call.caller.account, name: name))
    }

    private func createArchive(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var source = ""
        var change = ArchiveChange()
        let resolved = try archiveReference(call) { checker throws(AWSError) in
            source = checker.string("EventSourceArn", required: true, length: 1...1_600, pattern: .eventSourceARN) ?? ""
            change = readArchiveChange(&checker)
        }
        let bus = try sourceBus(source)
        let address = try authorize(call, "events:CreateArchive", on: resolved)
        // The bus of another account is answered like one that does not exist.
        if bus.account == call.caller.account {
            try authorize(call, "events:CreateArchive", on: resources.bus(bus))
        }
        try asking { () throws(CatalogError) in try catalog.state.checkNewArchive(address, of: bus) }
        if let pattern = change.pattern, !pattern.isEmpty { try checkPattern(pattern) }
        binding(address.keyed, on: bus, isNew: true, call, answer) { [self] answer in
            router.createArchive(address, of: bus, change) { [self] in answer($0.answer { outline($0, address) }) }
        }
    }

    private func updateArchive(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var change = ArchiveChange()
        let resolved = try archiveReference(call) { checker throws(AWSError) in change = readArchiveChange(&checker) }
        let address = try authorize(call, "events:UpdateArchive", on: resolved)
        guard !change.isEmpty else {
            throw .validation("At least one of EventPattern, RetentionDays or Description must be provided.")
        }
        let archive = try asking { () throws(CatalogError) in try catalog.state.existingArchive(address) }
        if let pattern = change.pattern, !pattern.isEmpty { try checkPattern(pattern) }
        let former = archive.kmsKeyIdentifier
        binding(address.keyed, on: archive.bus, isNew: false, former: former, call, answer) { [self] answer in
            router.updateArchive(address, change) { [self] in answer($0.answer { outline($0, address) }) }
        }
    }

    private func readArchiveChange(_ checker: inout ConstraintChecker) -> ArchiveChange {
        var change = ArchiveChange()
        change.description = checker.string("Description", length: 0...512)
        change.pattern = checker.string("EventPattern", length: 0...catalog.state.quotas.eventPatternCharacters)
        change.retentionDays = checker.integer("RetentionDays", range: 0...Int(Int32.max))
        change.kmsKeyIdentifier = checker.string("KmsKeyIdentifier", length: 0...2_048, pattern: .kmsKey)
        return change
    }

    private func sourceBus(_ arn: String) throws(AWSError) -> BusAddress {
        guard let bus = BusAddress(arn: arn) else {
            throw .validation("Parameter EventSourceArn is not valid. Reason: Must contain an event bus ARN.")
        }
        return bus
    }

    private func describeArchive(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        let address = try authorize(call, "events:DescribeArchive", on: archiveReference(call))
        let archive = try asking { () throws(CatalogError) in try catalog.state.existingArchive(address) }
        router.sizes(of: [archive]) { [self] result in
            answer(
                result.mapError(CatalogError.store).answer { sizes in
                    var output: JSONObject = ["ArchiveArn": .string(address.arn)]
                    output.members += summary(archive, address, sizes[0]).members
                    output.put("Description", archive.description)
                    output.put("EventPattern", archive.pattern)
                    output.put("KmsKeyIdentifier", archive.kmsKeyIdentifier)
                    return output
                }
            )
        }
    }

    private func listArchives(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...48, pattern: .name)
        let source = checker.string("EventSourceArn", length: 1...1_600, pattern: .eventSourceARN)
        let states = ["ENABLED", "DISABLED", "CREATING", "UPDATING", "CREATE_FAILED", "UPDATE_FAILED"]
        let wanted = checker.string("State", oneOf: states)
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListArchives")
        guard [prefix, source, wanted].count(where: { $0 != nil }) <= 1 else {
            throw .validation(
                "At most one filter is allowed for ListArchives. Use either : State, EventSourceArn, or NamePrefix."
            )
        }
        let bus = try source.map(ownSource(call))
        let found = archives(of: call) { archive, address in
            (bus == nil || archive.bus == bus) && (wanted == nil || state(of: archive, address) == wanted)
        }
        let (shown, token) = page.cut(found.map(\.address.name), prefix: prefix)
        let archives = found[shown.startIndex..<shown.endIndex]
        router.sizes(of: archives.map(\.archive)) { [self] result in
            answer(
                result.mapError(CatalogError.store).answer { sizes in
                    let items = zip(archives, sizes).map { found, size in
                        JSONValue.object(summary(found.archive, found.address, size))
                    }
                    var output: JSONObject = ["Archives": .array(items)]
                    output.put("NextToken", token)
                    return output
                }
            )
        }
    }

    /// Finds the bus of a filter, which must exist in the caller's account.
    private func ownSource(_ call: APICall) -> (String) throws(AWSError) -> BusAddress {
        { [self] arn throws(AWSError) in
            let bus = try sourceBus(arn)
            guard bus.account == call.caller.account else { throw AWSError(CatalogError.noSuchBus(bus.name)) }
            _ = try asking { () throws(CatalogError) in try catalog.state.existingBus(bus) }
            return bus
        }
    }

    /// The archives of the caller's account in the region that fulfil a condition, sorted by name.
    private func archives(
        of call: APICall,
        where isWanted: (Archive, ArchiveAddress) -> Bool
    ) -> [(archive: Archive, address: ArchiveAddress)] {
        catalog.state.archiveNames(of: call.caller.account, region: call.region).compactMap { name in
            let address = ArchiveAddress(region: call.region, account: call.caller.account, name: name)
            guard let archive = catalog.state.archive(address), isWanted(archive, address) else { return nil }
            return (archive, address)
        }
    }

    private func state(of archive: Archive, _ address: ArchiveAddress) -> String {
        router.condition(of: archive, at: address).isEnabled ? "ENABLED" : "DISABLED"
    }

    /// What the answers of changes have.
    private func outline(_ archive: Archive, _ address: ArchiveAddress) -> JSONObject {
        var output: JSONObject = ["ArchiveArn": .string(address.arn), "State": .string(state(of: archive, address))]
        output.put("StateReason", router.condition(of: archive, at: address).reason)
        output.put("CreationTime", archive.created.jsonSeconds)
        return output
    }

    /// The members that describing and listing share.
    private func summary(_ archive: Archive, _ address: ArchiveAddress, _ size: ArchiveSize) -> JSONObject {
        var output: JSONObject = [
            "ArchiveName": .string(address.name), "EventSourceArn": .string(archive.bus.arn),
            "State": .string(state(of: archive, address)),
        ]
        output.put("StateReason", router.condition(of: archive, at: address).reason)
        output.put("RetentionDays", .integer(archive.retentionDays))
        output.put("SizeBytes", .integer(size.bytes))
        output.put("EventCount", .integer(size.events))
        output.put("CreationTime", archive.created.jsonSeconds)
        return output
    }
}

extension TextPattern {
    /// ARNs of buses and archives.
    static let eventSourceARN = TextPattern(
        "^arn:aws([a-z]|\\-)*:events:([a-z]|\\d|\\-)*:([0-9]{12})?:.+\\/.+$"
    ) { value in
        let parts = value.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 5, omittingEmptySubsequences: false)
        let isWord = { (byte: UInt8) in byte >= 0x61 && byte <= 0x7A || byte == 0x2D }
        let isDigit = { (byte: UInt8) in byte >= 0x30 && byte <= 0x39 }
        guard parts.count == 6, parts[0].elementsEqual("arn".utf8), parts[1].starts(with: "aws".utf8),
            parts[1].dropFirst(3).allSatisfy(isWord), parts[2].elementsEqual("events".utf8),
            parts[3].allSatisfy({ isWord($0) || isDigit($0) }), parts[4].isEmpty || parts[4].count == 12,
            parts[4].allSatisfy(isDigit)
        else { return false }
        // Something stands before a slash and something behind it.
        return parts[5].dropFirst().dropLast().contains(UInt8(ascii: "/"))
    }
}
