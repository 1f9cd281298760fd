import AWSWire
import Archiving
import Authorization
import EventModel
import KeyManagement
import Router
import SansIO
import StorePorts

/// The events of archives.
extension InspectionService {
    /// All accounts share the threads that read and expand archives.
    private static let maximumScans: Int = 4

    var archiveOperations: [DeclaredOperation] {
        let fields = ["archive", "pattern", "fields", "from", "before", "after", "limit"]
        return [
            onArchive("SampleArchive", fields: ["archive", "from", "limit"]).run(sampleArchive),
            // A replay is the only way in which AWS's API hands out a whole archive.
            onArchive("SearchArchive", fields: fields).requiring("events:StartReplay", on: "archive") { $0.resource }
                .requiring("events:StartReplay", on: "event-bus", needsAllow: false, bus(of:))
                .requiring("busbar:SampleArchive", on: "archive", needsAllow: false) { $0.resource }.run(searchArchive),
        ]
    }

    /// An operation that shows whole events of an archive. A Deny on its bus holds too.
    private func onArchive(_ name: String, fields: [String]) -> AWSOperation<ArchiveAddress, Void> {
        operation(name, .data, on: archive, fields: fields)
            .limited(calls: Self.maximumScans, bytes: ArchiveScan.reservedBytes)
            .requiring("events:DescribeArchive", on: "archive") { $0.resource }
            .requiring("busbar:\(name)", on: "event-bus", needsAllow: false, bus(of:))
            .checking { [self] request throws(AWSError) in
                if let bus = bus(of: request) { try access(of: request).requireWholeEvents(on: bus) }
            }
            .requiring("busbar:TailEvents", on: "event-bus", needsAllow: false, bus(of:))
    }

    /// An archive of the caller's account and region, by name or ARN.
    var archive: Resolver<ArchiveAddress> {
        Resolver(["archive"], field: "archive", length: 1...256) { [router] text, call throws(AWSError) in
            let given = ArchiveAddress(arn: text)
            let address = ArchiveAddress(region: call.region, account: call.caller.account, name: given?.name ?? text)
            guard given == nil || given == address, TextPattern.name.matches(address.name) else {
                throw .validation("Name an archive of your account in \(call.region).")
            }
            return router.resources.archive(address)
        }
    }

    func bus(of request: Call<ArchiveAddress>) -> PolicyResource? {
        router.catalog.state.archive(request.address).map { router.resources.bus($0.bus).resource }
    }

    func decryptableArchive(_ request: Call<ArchiveAddress>) throws(AWSError) -> Archive {
        guard let archive = router.catalog.state.archive(request.address) else {
            throw AWSError(.resourceNotFound, "Archive \(request.address.name) does not exist.")
        }
        try access(of: request).requireKey(of: request.address.keyed, for: .bus(archive.bus.arn))
        return archive
    }

    private static func unreadable(_ address: ArchiveAddress, _ error: StoreError) -> AWSError {
        AWSError(.illegalStatus, "Archive \(address.name) cannot be read: \(error.reason)")
    }

    /// Reads one page from a time on, and returns its last events.
    private func sampleArchive(_ request: Call<ArchiveAddress>, respond: @escaping Respond) throws(AWSError) {
        let address = request.address
        var input = ConstraintChecker(request.call.input)
        let from = input.time("from") ?? Timestamp(milliseconds: .min)
        let limit = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        archives.exportEvents(of: try decryptableArchive(request), from: from, before: .distantFuture, after: nil) {
            switch $0 {
            case .failure(let error): respond(.failure(Self.unreadable(address, error)))
            case .success(let page):
                let events = page.events.suffix(limit).map {
                    JSONValue.string(String(decoding: $0.envelope, as: UTF8.self))
                }
                respond(.success(["events": .array(events), "isDamaged": .bool(!page.damage.isEmpty)]))
            }
        }
    }

    private func searchArchive(_ request: Call<ArchiveAddress>, respond: @escaping Respond) throws(AWSError) {
        let address: ArchiveAddress = request.address
        let work: WorkBudget = request.call.work
        var input = ConstraintChecker(request.call.input)
        let pattern = input.string("pattern", length: 1...router.catalog.state.quotas.eventPatternCharacters)
        let fields = input.strings("fields", element: 1...2_048) ?? []
        let from = input.time("from") ?? Timestamp(milliseconds: .min)
        let before = input.time("before") ?? .distantFuture
        let token = input.string("after", length: 1...256)
        let limit = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        guard from < before else { throw .validation("The start of the period must be before its end.") }
        let archive = try decryptableArchive(request)
        let query: ArchiveQuery
        do throws(ArchiveQuery.Fault) {
            query = try ArchiveQuery(pattern: pattern, fields: fields, work: work)
        } catch {
            throw .validation(error.description)
        }
        // The number changes when the archive moves to another store, which has other positions.
        let search = Fingerprint.of(
            "\(address.arn) \(archive.number) \(from.milliseconds) \(before.milliseconds) \(query.text ?? "")".utf8
        )
        guard let position = token.map({ ArchivePosition(token: $0, for: search) }) ?? ArchivePosition() else {
            throw .validation(
                "The field after must be the cursor of an earlier response to the same search. "
                    + "If the archive was moved or created again since then, start a new search."
            )
        }
        ArchiveScan(archive, for: query, in: from..<before, limit: limit, work: work, service: self).run(from: position)
        { result in
            respond(result.map { $0.json(of: search, from: from) }.mapError { Self.unreadable(address, $0) })
        }
    }
}

extension ArchiveScan.Findings {
    fileprivate func json(of search: UInt64, from: Timestamp) -> JSONObject {
        var output: JSONObject = [
            "events": .array(events.map(JSONValue.string)), "searched": .integer(searched),
            "undecided": .integer(undecided), "isDamaged": .bool(isDamaged),
        ]
        guard let next, let minute else { return output }
        output.put("cursor", next.token(for: search))
        output["reached"] = .integer(max(from.milliseconds, minute * 60_000))
        return output
    }
}
